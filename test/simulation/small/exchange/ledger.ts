/* A ledger that actions keep, with its customers and its operator. */
import type { MikroORM } from "@mikro-orm/core"
import { MikroORM as SqliteOrm } from "@mikro-orm/sqlite"
import { Effect, Layer, Record } from "effect"
import type { DeliveryView } from "../../../../core/actions/operate/views.ts"
import { Actions, EventStore, type Fault, faults } from "../../../../core/index.ts"
import { constructorsOf } from "../../batches.ts"
import { refuseConnections } from "../../world/network.ts"
import { sleep } from "../../world/scheduler.ts"
import { LONGEST_WAIT } from "../operator-steps.ts"
import { nameOf } from "../oracle.ts"
import { addFault, type Ledger, type Scene, type Stage, STEP_MS, type Steps } from "../scene.ts"
import type { Server } from "../server.ts"
import { Trigger } from "../trigger.ts"
import { actionsOf, type ExchangeOptions, RELEASES, TIMEOUT_MS } from "./actions.ts"
import {
  acknowledgementDifferences,
  depositDifferences,
  faultOfPayment,
  missingReturns,
  noticeDifferences,
  payoutDifferences,
} from "./audit.ts"
import { type Bank, KEY_LASTS_MS, startBank } from "./bank.ts"
import { ENTITIES, readBooks, TABLES } from "./books.ts"
import { asksForIntent, cleanUpAfterDeploy, describeFault } from "./clean-up.ts"
import { makeCustomers } from "./customers.ts"
import { makeDeploys } from "./deploys.ts"
import { repairMissedMatches } from "./missed-matches.ts"
import { makeRollout } from "./rollout.ts"
import { makeServiceDeploys } from "./services.ts"
import { decideSetAside } from "./set-aside.ts"
import { Team } from "./team.ts"

const prepare = async ({ em }: MikroORM) => {
  for (const table of TABLES) await em.getConnection().execute(table)
}

const ownStore = (dbName: string) =>
  Layer.unwrap(
    Effect.promise(async () => {
      const orm = new SqliteOrm({ dbName, entities: ENTITIES, driverOptions: { timeout: 0 } })
      await orm.em.execute("pragma journal_mode = wal")
      await prepare(orm)
      return EventStore.layer(orm)
    }),
  )

export const startExchange = Effect.fnUntraced(function* (scene: Scene) {
  const { oracle, log, reach, report } = scene
  const [random, moments] = [scene.randomFor("ledger"), scene.randomFor("runs")]
  const sharesDatabase = random.chance(0.5)
  const policy = { maxAttempts: random.pick([2, 1000]), takesTurns: random.chance(0.5) }
  const demandsUuids = random.chance(0.3)
  log(`an exchange: ${JSON.stringify({ sharesDatabase, demandsUuids, ...policy })}`)
  const path = sharesDatabase ? scene.database : `${scene.database}.exchange`
  const constructors = constructorsOf(scene.seed, log, reach)
  const customers = makeCustomers(scene)
  const { requests } = customers
  const team = new Team(scene.declares)
  /** The payout of each event that has run, as the program's log tells the operator. */
  const payoutOfEvent = new Map<string, string>()
  const runEnds = new Trigger()
  let stumblingShare = 0
  let release: ExchangeOptions["release"] = "usual"
  let wasMistakeDeployed = false
  /** The faults of the last review that asked what the team intends, or told of missed matches. */
  let faultsToMend: ReadonlyArray<Fault> = []

  const bank: Bank = yield* startBank(scene, { demandsUuids, keyLastsMs: KEY_LASTS_MS }, (order) => {
    log(`the bank pays ${order.payout}`)
    const fault = faultOfPayment(order, requests.get(order.payout), bank.payments, readBooks(path))
    if (fault !== null) report(fault)
  })

  const hooks: Pick<ExchangeOptions, "stumble" | "onCredit" | "mayReturn" | "onPayoutRun"> = {
    stumble: async () => {
      runEnds.pass()
      if (!moments.chance(stumblingShare)) return
      if (moments.chance(0.5)) throw new Error("the program stumbles")
      await sleep(moments.between(1, 1.5 * TIMEOUT_MS))
    },
    onCredit: ({ payload, monitor, network }, ownWait) => {
      log(`the action credits ${nameOf(payload)}, from ${monitor} on ${network}`)
      oracle.checkCredit(payload, ownWait)
    },
    mayReturn: (order) => {
      if (bank.payments.some(({ payout }) => payout === order.payout)) reach("a returned deposit that is applied again")
      return customers.mayReturn(order)
    },
    onPayoutRun: ({ id, payload }) => void payoutOfEvent.set(id, payload.payout),
  }

  const withdrawSome = ({ instance }: Server) => customers.withdrawSome(instance)

  const failBank = () => {
    bank.failingShare = random.pick([0.4, 0.8])
    addFault(scene, "the bank fails", () => (bank.failingShare = 0))
  }

  const failRuns = () => {
    stumblingShare = 0.3
    addFault(scene, "runs fail or take long", () => (stumblingShare = 0))
  }

  /** Changes the release twice, each time in the middle of payouts. */
  const deployMistake = async (server: Server) => {
    wasMistakeDeployed = true
    failBank()
    failRuns()
    for (const next of [random.pick(RELEASES), "usual"] as const) {
      for (let left = 3; left > 0; left--) customers.withdraw([server.instance], "keyed")
      await sleep(random.between(5, 60))
      if (random.chance(0.5)) await server.stop()
      server.process.kill()
      scene.chain.mine([{ customer: 0, amount: 1_000_000 + requests.size }])
      for (let left = LONGEST_WAIT; left > 0; left--) scene.chain.mine([])
      oracle.look()
      release = next
      log(`the release: ${release}`)
      await server.start()
      await sleep(1.5 * STEP_MS)
    }
  }

  /** Asks the bank about a parked delivery, and resolves, retries or cancels it. */
  const decide = Effect.fnUntraced(function* (delivery: DeliveryView) {
    const { id, code, event } = delivery
    const actions = yield* Actions
    // An event that was emitted again after a restore is parked before any run has seen it, so only its payload tells.
    const payout = payoutOfEvent.get(event) ?? (delivery.payload as { readonly payout?: string } | null)?.payout
    log(`the operator looks at ${payout ?? id}: ${code}`)
    if (code === "maybe_duplicate" || code === "held") return
    if (code === "outcome_unknown") {
      const { key } = (yield* actions.calls([delivery])).get(id)!.at(-1)!
      const paid = bank.payments.find((payment) => payment.key === key)
      const resolve = actions.resolve(id, paid ? { done: true, result: { receipt: paid.receipt } } : { done: false })
      // A colleague may do the same at the same time, or try a retry.
      const colleague = moments.pick<Effect.Effect<unknown, unknown>>([Effect.void, resolve, actions.retry(id)])
      return yield* Effect.all([Effect.ignore(colleague), Effect.ignore(resolve)], { concurrency: 2 })
    }
    // The release that can read it requeues it.
    if (code === "payload_unreadable") return
    const wasPaidBeforeRestore = code === "restored" && bank.payments.some((payment) => payment.payout === payout)
    if (!wasPaidBeforeRestore && !(code === "call_diverged" && wasMistakeDeployed)) return yield* actions.retry(id)
    requests.get(payout!)!.state = "by hand"
    return yield* actions.cancel(id)
  })

  /** Handles the deliveries that a fault tells of, if the bank or the program has made them fail. */
  const followFault = Effect.fnUntraced(function* ({ cause, resource: action }: Fault) {
    const { list, retryAll } = yield* Actions
    if (action === null) return
    if (cause === "action_failed") yield* retryAll({ action, states: ["failed"], code: "attempts_exhausted" })
    if (cause !== "action_parked") return
    const { deliveries } = yield* list({ action, state: "parked" })
    // The bank's answer counts only once it has finished the requests that were on their way.
    yield* Effect.sleep(10)
    if (bank.inProgress === 0) yield* Effect.forEach(deliveries, decide)
  })

  const review = Effect.gen(function* () {
    if (team.hasDeployed) yield* decideSetAside(scene)
    const counts = yield* (yield* Actions).counts
    const unfinished = counts.filter(({ state }) => state !== "succeeded" && state !== "cancelled")
    // Reading the faults costs much, and without a deploy only unfinished deliveries can need the operator.
    const shown = team.hasDeployed || unfinished.length > 0 ? yield* faults : []
    const questions = shown.filter(asksForIntent)
    const losses = shown.filter(({ code }) => code === "action_matches_missed")
    faultsToMend = [...questions, ...losses]
    if (!team.hasLeftOut) for (const fault of questions) report(`needless: ${describeFault(fault)}`)
    for (const fault of losses) {
      if (team.monitorsReturnedAt === null) report(`needless: ${describeFault(fault)}`)
      else yield* repairMissedMatches(scene, fault, team.monitorsReturnedAt)
    }
    for (const fault of shown) {
      if (team.hasLeftOut) yield* cleanUpAfterDeploy(scene, team, fault)
      yield* followFault(fault)
    }
    return unfinished.reduce((all, count) => all + count.deliveries, 0)
  })

  const deploys = (stage: Stage): Steps => {
    const rollout = makeRollout(scene, stage, customers, team)
    const steps = { ...makeDeploys(scene, stage, team, rollout), ...makeServiceDeploys(stage, team, rollout) }
    return Record.map(steps, (step, name) => () => {
      team.hasDeployed = true
      reach(`${name}, ${team.declares ? "declared" : "undeclared"}`)
      if (stage.server.waits.ledger > 0) reach("a deploy while matches wait for confirmations")
      return step()
    })
  }

  const noteBackup = () => {
    const entries = readBooks(path).entries.length
    const accepted = new Set(requests.values().filter(({ state }) => state === "accepted"))
    return (networks: number) => {
      if (sharesDatabase) {
        for (const request of requests.values())
          if (!accepted.has(request) && request.state !== "rolled back") request.state = "by hand"
      }
      // A further network's match leaves no entry, so the books do not show whether it came after the backup.
      else if (networks > 1) oracle.excuseOrphans()
      else for (const { name } of readBooks(path).entries.slice(entries)) oracle.unretractable.add(name)
    }
  }

  return {
    sinkId: "actions",
    triggers: [Trigger.ofRequestsTo(bank.url), runEnds],
    sharesDatabase,
    program: (confirmations) => {
      const monitors = [...scene.layout.monitors.map(({ id }) => id), ...scene.layout.formerMonitors]
      // A call that is on its way must keep its key when the format changes.
      const keyFormat = demandsUuids || random.chance(0.3) ? "uuid" : "hex"
      const { formerly, ...declarations } = team.declarations
      return {
        ...declarations,
        actions: actionsOf(constructors, {
          ...team.lineup,
          formerly,
          keyFormat,
          ...policy,
          ...hooks,
          bankUrl: bank.url,
          monitors,
          confirmations,
          release,
        }),
        eventStore: sharesDatabase ? EventStore.layerRuntime({ entities: ENTITIES, prepare }) : ownStore(path),
      }
    },
    restarts: (server) => ({ "deploy a mistake and roll back": () => deployMistake(server) }),
    deploys,
    keepBusy: withdrawSome,
    steps: (server) => ({
      withdraw: () => withdrawSome(server),
      "withdraw from a failing bank": () => {
        if (random.chance(0.15)) addFault(scene, "the bank refuses connections", refuseConnections(bank.url))
        else failBank()
        customers.withdraw([server.instance], "strict")
        withdrawSome(server)
      },
      "repeat requests": () => customers.repeatSome(server.instance),
      "fail runs": failRuns,
    }),
    review,
    redeploy: async (server) => {
      if (team.wantedRelease !== "with former names") return
      team.wantedRelease = null
      await server.stop()
      await server.start()
    },
    noteBackup,
    noteReturnedMonitors: () => {
      team.monitorsReturnedAt = oracle.head
    },
    differences: () => {
      const books = readBooks(path)
      return [
        ...depositDifferences(oracle, books),
        ...payoutDifferences(requests, bank.payments, books),
        ...missingReturns(requests, books),
        ...acknowledgementDifferences(requests, team.toAcknowledge, books),
        ...noticeDifferences(team.toNotify, books),
        ...faultsToMend.map((fault) => `not mended: ${describeFault(fault)}`),
      ]
    },
  } satisfies Ledger
})
