import { Effect } from "effect"
import { respond } from "../../support/receiver.ts"
import type { Program } from "../program.ts"
import { CHATS, PAGERS, START, WEBHOOKS } from "./resources.ts"
import { type Services, startServices } from "./services.ts"

/** The head of the network `vault` when the release stops. Blocks are a second apart, so one reminder has been sent. */
const HEAD = 105

const chainTo = (head: number) => Array.from({ length: head + 1 }, (_, number) => number)

/** A chain that has replaced the release's last block. */
const forkTo = (head: number) => chainTo(head).map((number) => (number < HEAD ? number : 1000 + number))

const ROUTED = [...CHATS, ...PAGERS, "routed"]

const BACKFILL = `mutation { backfillMonitor(id: "history", from: 1, sinks: ["history"]) { id } }`

const untilBackfill = ({ until }: Program, holds: (backfill: any) => boolean) =>
  until(`{ monitor(id: "history") { backfill { state error matches next } } }`, ({ monitor }) =>
    holds(monitor.backfill),
  )

const untilDelivered = ({ until }: Program, ids: ReadonlyArray<string>) =>
  until("{ sinks { id backlog } }", ({ sinks }) =>
    sinks.every(({ id, backlog }: any) => backlog === 0 || !ids.includes(id)),
  )

const follow = Effect.fnUntraced(function* (program: Program, { vault }: Services, chain: ReadonlyArray<number>) {
  vault.setChain(chain)
  yield* program.untilCheckpoint("vault", chain.length - 1)
  yield* untilDelivered(program, ROUTED)
})

const take = (services: Services) => ({ webhooks: services.takeDeliveries(), ...services.takeRequests() })

export const servicesBeforeUpgrade = startServices(chainTo(START), 1)

export const servicesAfterUpgrade = startServices(chainTo(HEAD), 101)

/** Fills the database, and returns what was sent. Only the release runs this. */
export const fill = Effect.fnUntraced(function* (program: Program, services: Services) {
  for (const head of [42, 101, HEAD]) yield* follow(program, services, chainTo(head))
  yield* program.untilCheckpoint("wallet_btc", 3)
  yield* program.untilCheckpoint("wallet_sol", 6)
  yield* untilDelivered(program, WEBHOOKS)

  // The backfill's sink takes one match and goes down, so the backfill stops halfway.
  services.receiver.next(respond(200))
  services.receiver.always(respond(503))
  yield* program.ask(BACKFILL)
  yield* services.untilSent(["history"], 8)
  yield* untilBackfill(program, ({ state, next }) => state === "RUNNING" && Number(next) < START - 4)
  return take(services)
})

/** What the API shows before any network starts. */
export const read = Effect.fnUntraced(function* ({ ask }: Program) {
  const rule = "id revision sinks { id } match { severity labels networks monitors }"
  const { auditLog, matches, alerts, ...rest } = yield* ask(`{
    routes { ${rule} }
    silences { ${rule} until comment }
    monitors(network: "vault") {
      id title severity labels gate { repeat } effectiveSinks { id } backfill { state from next to matches sinks }
    }
    alerts(network: "vault") { edges { node { id monitor alert { id since status } } } }
    matches(network: "vault") { edges { node { id monitor alert { reminder } deliveries { sink state } } } }
    auditLog(last: 200) { edges { node { id time actor operation kind resource outcome arguments before after } } }
  }`)
  // A restore and the start may have added entries.
  const entries = auditLog.edges.filter(({ node }: any) => node.time.startsWith("2026-01-01"))
  return [Object.values(rest).flat(), alerts.edges, matches.edges, entries].flat().map((row) => JSON.stringify(row))
})

/** Continues from the recorded database, and returns what each step sent. */
export const resume = Effect.fnUntraced(function* (program: Program, services: Services) {
  const { ask } = program
  const finishBackfill = Effect.gen(function* () {
    yield* untilBackfill(program, ({ state, error }) => state === "DONE" && error === null)
    yield* untilDelivered(program, WEBHOOKS)
    return take(services)
  })
  const step = (head: number) => Effect.map(follow(program, services, forkTo(head)), () => take(services))

  const backfilled = yield* finishBackfill
  yield* ask(BACKFILL)
  const backfilledAgain = yield* finishBackfill

  services.setBitcoin([1, 2, 30, 40])
  services.paySol(4)
  yield* program.untilCheckpoint("wallet_btc", 4)
  yield* program.untilCheckpoint("wallet_sol", 8)
  yield* untilDelivered(program, WEBHOOKS)
  const paid = take(services)

  const reorganised = yield* step(106)
  const reminded = yield* step(161)
  const resolved = yield* step(163)

  yield* ask(`mutation { deleteSilence(id: "upgrade") }`)
  yield* program.until(
    `{ matches(monitor: "muted_alert") { edges { node { deliveries { state } } } } }`,
    ({ matches }) => matches.edges[0].node.deliveries.every(({ state }: any) => state === "DELIVERED"),
  )
  const unsilenced = yield* step(165)

  const { auditLog } = yield* ask(`{ auditLog(resource: "upgrade") { edges { node { operation } } } }`)
  return {
    sent: { backfilled, backfilledAgain, paid, reorganised, reminded, resolved, unsilenced },
    audited: (auditLog.edges as Array<{ node: { operation: string } }>).map(({ node }) => node.operation),
  }
})
