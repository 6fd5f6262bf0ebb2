import pagerduty from "blockwatcher/plugins/pagerduty"
import { Effect } from "effect"
import type { Address, Hex } from "viem"
import { respond, startReceiver } from "../../support/receiver.ts"
import { callData, StandardContracts } from "../../support/standard-contracts.ts"
import { PATIENCE_MS, waitFor } from "../../support/wait.ts"
import { RECIPIENT, SENDER } from "../chain.ts"
import type { Program } from "../program.ts"
import { type RecordedBlock, recordBlocks, startChain } from "./chain.ts"
import { type Contracts, NETWORK, resourcesFor, SILENCE_STARTS } from "./resources.ts"

const DAY_SECONDS = 86_400

export interface StoredMatch {
  readonly id: string
  readonly monitor: string
  readonly block: number
  readonly severity: string
  readonly alert: { readonly id: string; readonly status: string } | null
  /** The state of its delivery to the pager, if it has one. */
  readonly delivery: string | null
}

const startServices = Effect.fnUntraced(function* (blocks: ReadonlyArray<RecordedBlock>) {
  const chain = yield* startChain(blocks)
  const contracts = new StandardContracts(chain.anvil)
  const pager = yield* startReceiver()
  pager.always(respond(202, { body: `{ "status": "success" }` }))
  return {
    chain,
    contracts,
    /** Lets a Safe run a transaction, and returns its block. */
    execute: (safe: Address, to: Address, data: Hex) =>
      Effect.promise(async () => Number((await contracts.execute(safe, to, data)).blockNumber)),
    /** What the pager was asked to do, and to which incident. */
    paged: Effect.sync(() =>
      pager.requests.map(({ body }): string => {
        const { event_action, dedup_key } = JSON.parse(body.toString())
        return `${event_action} ${dedup_key}`
      }),
    ),
    // The plugin of this name is answered by a mock of the folder on-call.
    plugins: [{ ...pagerduty, name: "guard" }],
    secrets: { watched_node: chain.url, guard: pager.origin },
  }
})

type Services = Effect.Success<ReturnType<typeof startServices>>

const payout = (tokens: number) => callData("transfer(address,uint256)", RECIPIENT, BigInt(tokens * 1e6))

/** What the steps ask of a program, and what they wait for. */
const questionsTo = ({ ask }: Program, { chain }: Services) => {
  const matches = Effect.map(
    ask(`{ matches(network: "${NETWORK}", first: 200) { edges { node {
      id monitor cursor { primary } message { severity } alert { id status } deliveries { state } } } } }`),
    ({ matches }): Array<StoredMatch> =>
      matches.edges.map(({ node: { id, monitor, cursor, message, alert, deliveries } }: any) => ({
        id,
        monitor,
        block: Number(cursor.primary),
        severity: message.severity,
        alert,
        delivery: deliveries[0]?.state ?? null,
      })),
  )
  /** Mines a block, and waits until the network has read it. */
  const nextBlock = Effect.fnUntraced(function* (seconds?: number) {
    yield* chain.mineAfter(seconds)
    const head = yield* chain.head
    yield* waitFor(
      `block ${head} is read`,
      ask(`{ network(id: "${NETWORK}") { state error checkpoint { cursor { primary } } } }`),
      ({ network }) => Number(network.checkpoint?.cursor.primary) >= head,
    )
  })
  const monitors = ask(`{ monitors(network: "${NETWORK}") { id severity effectiveFrom { primary } } }`).pipe(
    Effect.map(({ monitors }): Array<{ id: string; severity: string; effectiveFrom: unknown }> => monitors),
  )
  return {
    matches,
    nextBlock,
    /** The severity of each monitor, by its id. */
    levels: Effect.map(monitors, (all) => Object.fromEntries(all.map(({ id, severity }) => [id, severity]))),
    /** Waits until each address was inspected after this date, and each monitor has had a sample since. */
    untilInspected: Effect.fnUntraced(function* (date: string) {
      yield* waitFor(
        `all are inspected after ${date}`,
        ask("{ watches { addresses { inspectedAt error } } }"),
        (data) =>
          data.watches.flatMap(({ addresses }: any) => addresses).every(({ inspectedAt }: any) => inspectedAt > date),
      )
      yield* waitFor("all monitors are in effect", Effect.andThen(nextBlock(), monitors), (all) =>
        all.every(({ effectiveFrom }) => effectiveFrom !== null),
      )
      yield* nextBlock()
    }),
    untilGaps: (count: number) =>
      waitFor(
        `there are ${count} gaps`,
        Effect.map(ask("{ faults { cause resource } }"), ({ faults }): Array<{ cause: string; resource: string }> =>
          faults.filter(({ cause }: any) => cause === "network_gap"),
        ),
        ({ length }) => length === count,
      ),
    /** Waits for a match, and returns it. */
    untilMatch: (what: string, isRight: (match: StoredMatch) => boolean) =>
      Effect.map(
        waitFor(what, matches, (all) => all.some(isRight)),
        (all) => all.find(isRight)!,
      ),
  }
}

const isPagedLoss = (since: number) => (match: StoredMatch) =>
  match.block >= since && match.monitor.includes("funds-leaving") && match.delivery === "DELIVERED"

/** Two Safes hold 1,000 tokens each. The token is no major one, and a stranger has sent it. */
export const startBeforeUpgrade = Effect.gen(function* () {
  const services = yield* startServices([])
  const { chain, contracts, execute } = services
  const addresses = yield* Effect.promise(async (): Promise<Contracts> => {
    const token = await contracts.token()
    const safes = { treasury: await contracts.safe("1.4.1"), reserve: await contracts.safe("1.3.0") }
    for (const safe of Object.values(safes)) await contracts.send(token, "mint(address,uint256)", safe, 1_000_000_000n)
    return { token, ...safes }
  })

  /** Fills the database, and returns what the steps after the upgrade need. Only the release runs this. */
  const fill = Effect.fnUntraced(function* (program: Program) {
    const { matches, levels, nextBlock, untilGaps, untilInspected, untilMatch } = questionsTo(program, services)
    // These monitors come last, because they wait for a backtest. The event in the gap is for one of them.
    const executions = Effect.map(levels, (all) => Object.keys(all).filter((id) => id.endsWith("safe-executed")))
    yield* waitFor("both Safes have all monitors", executions, ({ length }) => length === 2, 3 * PATIENCE_MS)
    yield* untilInspected("2026-01-01")

    const gap = (yield* chain.head) + 1
    chain.prune(gap)
    yield* execute(addresses.treasury, SENDER, "0x")
    yield* chain.mineAfter()
    yield* untilGaps(1)
    yield* nextBlock()

    const theft = yield* execute(addresses.treasury, addresses.token, payout(600))
    yield* nextBlock()
    const loss = yield* untilMatch("the loss pages", isPagedLoss(theft))
    return {
      addresses,
      blocks: yield* Effect.promise(() => recordBlocks(chain.anvil)),
      gap,
      loss,
      levels: yield* levels,
      matches: yield* matches,
      paged: yield* services.paged,
    }
  })
  return { ...services, resources: resourcesFor(addresses), fill }
})

type Filled = Effect.Success<ReturnType<Effect.Success<typeof startBeforeUpgrade>["fill"]>>

/** What the API shows of the watches and the silence before any network starts. */
export const read = Effect.fnUntraced(function* ({ ask }: Program) {
  const { watches, silences, alerts } = yield* ask(`{
    watches { id presets revision addresses { network address name presets inspectedAt monitors { id severity } } }
    silences { id from until match { addresses } }
    alerts(network: "${NETWORK}") { edges { node { id monitor needsAcknowledgement alert { id since status incident } } } }
  }`)
  return [watches, silences, alerts.edges].flat().map((row) => JSON.stringify(row))
})

/** The node still lacks the logs of the gap. */
export const startAfterUpgrade = Effect.fnUntraced(function* ({ addresses, blocks, gap, loss }: Filled) {
  const services = yield* startServices(blocks)
  const { chain, execute, paged } = services
  const { token, treasury, reserve } = addresses
  chain.prune(gap)

  /** Continues from the recorded database, and returns what each step showed. It skips days, so it comes last. */
  const resume = Effect.fnUntraced(function* (program: Program, isRecording: boolean) {
    const { matches, levels, nextBlock, untilGaps, untilInspected, untilMatch } = questionsTo(program, services)
    yield* nextBlock()
    const gaps = yield* untilGaps(1)

    // The next try of the gap and the daily inspections are then due.
    chain.prune(null)
    yield* program.skipTo("2026-01-03T12:00:00Z")
    yield* untilMatch("the event of the gap is read", ({ block }) => block === gap)
    yield* untilGaps(0)
    // db2deb18 inspects nothing on a network that starts after its watches were read, as this one does.
    if (!isRecording) yield* untilInspected("2026-01-03T12")
    const inspected = { levels: yield* levels, matches: yield* matches, paged: yield* paged }

    const theft = yield* execute(reserve, token, payout(900))
    yield* nextBlock()
    const secondLoss = yield* untilMatch("the loss of the reserve pages", isPagedLoss(theft))

    yield* program.skipTo(SILENCE_STARTS)
    const takeOver = Effect.fnUntraced(function* (safe: Address) {
      const block = yield* execute(safe, safe, callData("addOwnerWithThreshold(address,uint256)", SENDER, 1n))
      const isSettled = ({ delivery }: StoredMatch) => delivery === "SILENCED" || delivery === "DELIVERED"
      return (yield* untilMatch("the new owner is reported", (one) => one.block === block && isSettled(one))).delivery
    })
    const newOwners = { reserve: yield* takeOver(reserve), treasury: yield* takeOver(treasury) }

    for (const seconds of [DAY_SECONDS, DAY_SECONDS]) yield* nextBlock(seconds)
    yield* untilMatch(
      "the loss resolves",
      ({ monitor, alert }) => monitor === loss.monitor && alert?.status === "RESOLVED",
    )
    yield* program.ask(`mutation { acknowledge(match: "${loss.id}") }`)
    const ended = yield* waitFor("the pager closes an incident", paged, (all) =>
      all.some((request) => request.startsWith("resolve")),
    )
    return { gaps, inspected, secondLoss, newOwners, matches: yield* matches, paged: ended }
  })
  return { ...services, resume }
})
