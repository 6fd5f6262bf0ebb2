/* A ledger that actions keep, with its customers and its operator. */
import type { MikroORM } from "@mikro-orm/core"
import { MikroORM as SqliteOrm } from "@mikro-orm/sqlite"
import { Effect, Layer } from "effect"
import type { DeliveryView } from "../../../../core/actions/views.ts"
import { Actions, EventStore } from "../../../../core/index.ts"
import { refuseConnections } from "../../world/network.ts"
import { sleep } from "../../world/scheduler.ts"
import { LONGEST_WAIT } from "../operator-steps.ts"
import { nameOf } from "../oracle.ts"
import { addFault, type Ledger, type Scene, STEP_MS } from "../scene.ts"
import type { Server } from "../server.ts"
import { Trigger } from "../trigger.ts"
import { actionsOf, type ExchangeOptions, RELEASES, TIMEOUT_MS, WAYS, Withdrawal } from "./actions.ts"
import { depositDifferences, faultOfPayment, payoutDifferences, type Request } from "./audit.ts"
import { startBank } from "./bank.ts"
import { ENTITIES, Payout, readBooks, TABLES } from "./books.ts"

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
  const { oracle, log, report } = scene
  const [random, moments] = [scene.randomFor("ledger"), scene.randomFor("runs")]
  const sharesDatabase = random.chance(0.5)
  const policy = { maxAttempts: random.pick([2, 1000]), takesTurns: random.chance(0.5) }
  log(`an exchange: ${JSON.stringify({ sharesDatabase, ...policy })}`)
  const path = sharesDatabase ? scene.database : `${scene.database}.exchange`
  const requests = new Map<string, Request>()
  /** The payout of each event that has run, as the program's log tells the operator. */
  const payoutOfEvent = new Map<string, string>()
  const runEnds = new Trigger()
  let stumblingShare = 0
  let release: ExchangeOptions["release"] = "usual"
  let wasMistakeDeployed = false

  const bank: Effect.Success<ReturnType<typeof startBank>> = yield* startBank(scene, (order) => {
    log(`the bank pays ${order.payout}`)
    const fault = faultOfPayment(order, requests.get(order.payout), bank.payments, readBooks(path))
    if (fault !== null) report(fault)
  })

  const hooks: Pick<ExchangeOptions, "stumble" | "onCredit" | "onPayoutRun"> = {
    stumble: async () => {
      runEnds.pass()
      if (!moments.chance(stumblingShare)) return
      if (moments.chance(0.5)) throw new Error("the program stumbles")
      await sleep(moments.between(1, 1.5 * TIMEOUT_MS))
    },
    onCredit: ({ payload, monitor, network }) => {
      log(`the action credits ${nameOf(payload)}, from ${monitor} on ${network}`)
      oracle.checkCredit(payload)
    },
    onPayoutRun: ({ id, payload }) => void payoutOfEvent.set(id, payload.payout),
  }

  const withdraw = async (server: Server, way = random.pick(WAYS)) => {
    const payload = { payout: `payout ${requests.size + 1}`, amount: random.between(1, 99), way }
    const { payout: id, amount } = payload
    const how = random.pick(["alone", "alone", "alone", "committed", "committed", "rolled back"] as const)
    const tenant = random.pick(["north", "south"])
    const request: Request = { amount, state: how === "rolled back" ? how : "unanswered" }
    requests.set(id, request)
    log(`${id} is requested: ${payload.way}, ${how}`)
    const emit = Effect.gen(function* () {
      const [actions, { orm }] = [yield* Actions, yield* EventStore]
      if (how === "alone") return yield* actions.emit(Withdrawal, payload, { tenant })
      return yield* Effect.tryPromise(() =>
        orm.em.fork().transactional(async (em) => {
          em.create(Payout, { id, amount, tenant, history: "requested" })
          const event = await Effect.runPromise(actions.emit(Withdrawal, payload, { em, tenant }))
          return how === "committed" ? event : Promise.reject(new Error("the program rolls back"))
        }),
      )
    })
    if ((await server.ask(emit)) !== null) request.state = "accepted"
  }

  const withdrawSome = (server: Server) => {
    for (let left = random.pick([1, 1, 3]); left > 0; left--) void withdraw(server)
  }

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
      for (let left = 3; left > 0; left--) void withdraw(server, "keyed")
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
    const payout = payoutOfEvent.get(event)
    log(`the operator looks at ${payout ?? id}: ${code}`)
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
      return {
        actions: actionsOf({ ...policy, ...hooks, bankUrl: bank.url, monitors, confirmations, release }),
        eventStore: sharesDatabase ? EventStore.layerRuntime({ entities: ENTITIES, prepare }) : ownStore(path),
      }
    },
    restarts: (server) => ({ "deploy a mistake and roll back": () => deployMistake(server) }),
    keepBusy: withdrawSome,
    steps: (server) => ({
      withdraw: () => withdrawSome(server),
      "withdraw from a failing bank": () => {
        if (random.chance(0.15)) addFault(scene, "the bank refuses connections", refuseConnections(bank.url))
        else failBank()
        withdrawSome(server)
      },
      "fail runs": failRuns,
    }),
    review: Effect.gen(function* () {
      const actions = yield* Actions
      const { deliveries } = yield* actions.list({ state: "parked" })
      // The bank's answer counts only once it has finished the requests that were on their way.
      yield* Effect.sleep(10)
      if (bank.inProgress === 0) yield* Effect.forEach(deliveries, decide)
      yield* actions.retryAll({ states: ["failed"] })
      const unfinished = (yield* actions.counts).filter(({ state }) => state !== "succeeded" && state !== "cancelled")
      return unfinished.reduce((all, count) => all + count.deliveries, 0)
    }),
    noteBackup,
    differences: () => {
      const books = readBooks(path)
      return [...depositDifferences(oracle, books), ...payoutDifferences(requests, bank.payments, books)]
    },
  } satisfies Ledger
})
