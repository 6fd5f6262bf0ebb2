/* What a release leaves in the database of program.ts, and how the exchange continues from there. */
import assert from "node:assert/strict"
import { Effect } from "effect"
import { respond } from "../../support/receiver.ts"
import { waitFor } from "../../support/wait.ts"
import { PATIENCE_MS } from "../receivers.ts"
import { isSince, type Release } from "../releases.ts"
import type { StreamItem, StreamName } from "./program.ts"
import { type Exchange, itemsIn, startExchange, type State, type Variables } from "./services.ts"
import { ALICE, BOB, CAROL, COLD_WALLET, DAVE, ERIN, finalChain, firstChain, FRANK } from "./transfers.ts"
import { GRACE, HEIDI, HOT_WALLET, IVAN, OLD_WALLET } from "./transfers.ts"

/** The last head that the release sees. */
const LAST_HEAD = 17

/** What differs since 0.13.0, whose node goes down while the chain grows and the lists change again. */
const planOf = (release: Release) => {
  const first = { customers: [ALICE, BOB, CAROL, DAVE, ERIN], wallets: [HOT_WALLET, OLD_WALLET] }
  const last = { customers: [ALICE, BOB, FRANK], wallets: [HOT_WALLET, ERIN] }
  if (!isSince(release, "0.13.0")) return { first, last, headAtUpgrade: LAST_HEAD, lastDeposit: 22 }
  return {
    first: { customers: [...first.customers, GRACE, HEIDI], wallets: [...first.wallets, COLD_WALLET] },
    last: { customers: [...last.customers, IVAN], wallets: [...last.wallets, HEIDI] },
    headAtUpgrade: 28,
    lastDeposit: 30,
  }
}

export const STREAMS = ["deposits", "payments"] as const

export type Streams<A> = Readonly<Record<StreamName, A>>

const forEachStream = <A>(read: (name: StreamName) => Effect.Effect<A>): Effect.Effect<Streams<A>> =>
  Effect.all({ deposits: read("deposits"), payments: read("payments") })

/** The statuses with which the receiver of the sink `ledger` refuses these deposits, and retractions. */
const REFUSALS: Readonly<Record<string, number>> = { 2: 503, 3: 404, 4: 422, retracted: 404 }

/** Each payout is named after the state in which the release leaves it. These are the answers that lead there. */
const BANK_ANSWERS = {
  refused: respond(422, { body: "{}" }),
  "failed-once": respond(503),
  "parked-paid": { kind: "reset" },
  "parked-unpaid": { kind: "reset" },
  "in-flight": { kind: "hang" },
} as const

const fillDeposits = Effect.fnUntraced(function* (release: Release, { node, receiver, ask, until }: Exchange) {
  let down: ReadonlyArray<string> = []
  receiver.always(({ path, body }) => {
    if (down.includes(path)) return respond(503)
    return respond((path === "/ledger" && REFUSALS[itemsIn(JSON.parse(String(body)))[0]!]) || 200)
  })
  yield* ask(`mutation { pauseSink(id: "paused") { id } }`)
  node.setChain(firstChain(release, LAST_HEAD - 1))
  yield* until(
    "six deposits are credited and rewarded",
    ({ block, behind, keys, unfinished }) =>
      block === 10 && behind.length === 0 && Object.keys(keys).length === 6 && unfinished.length === 0,
  )

  down = ["/durable", "/flaky"]
  node.setChain(finalChain(LAST_HEAD))
  yield* until(
    "8 is reverted, and two more deposits are credited and rewarded",
    ({ block, behind, keys, entries, unfinished }) =>
      block === 11 &&
      behind.join() === "durable" &&
      entries.includes("revert 8") &&
      Object.keys(keys).length === 8 &&
      unfinished.map(({ code }) => code).join() === (isSince(release, "0.13.0") ? "returned" : ""),
  )
})

const changeLists = ({ ask }: Exchange) =>
  ask(`mutation {
    carol: changeList(id: "customers", remove: ["${CAROL}"], afterHead: true) { id }
    dave: changeList(id: "customers", remove: ["${DAVE}"]) { id }
    erin: changeList(id: "customers", remove: ["${ERIN}"], afterHead: true, moveTo: "wallets") { id }
    frank: changeList(id: "customers", add: ["${FRANK}"]) { id }
    oldWallet: changeList(id: "wallets", remove: ["${OLD_WALLET}"], afterHead: true) { id }
  }`)

/** The release cannot learn the chain's head at these changes. It would refuse `moveTo`, so the move takes two. */
const changeListsInOutage = Effect.fnUntraced(function* ({ node, ask }: Exchange) {
  node.goDown()
  yield* ask(`mutation {
    grace: changeList(id: "customers", remove: ["${GRACE}"]) { id }
    heidi: changeList(id: "customers", remove: ["${HEIDI}"]) { id }
    heidiJoins: changeList(id: "wallets", add: ["${HEIDI}"]) { id }
    ivan: changeList(id: "customers", add: ["${IVAN}"]) { id }
    coldWallet: changeList(id: "wallets", remove: ["${COLD_WALLET}"]) { id }
  }`)
})

const fillPayouts = Effect.fnUntraced(function* ({ withdraw, until }: Exchange) {
  for (const id of ["finished", "refused", "failed-once", "in-flight"]) yield* withdraw("bank", id, id)
  for (const id of ["parked-paid", "parked-unpaid"]) yield* withdraw("wire", id, id)
  yield* until("the bank is called", ({ keys }) => "in-flight" in keys)
  // It waits behind the unanswered call, which is for the same customer.
  yield* withdraw("bank", "in-flight", "unsent")
  return yield* until("each payout is in its state", ({ unfinished, keys, entries }) => {
    const states = unfinished
      .filter(({ action }) => action !== "reward")
      .map(({ state }) => state)
      .toSorted()
    const isQueued = "failed-once" in keys && entries.includes("reserved unsent")
    return isQueued && states.join() === "PARKED,PARKED,RUNNING,WAITING,WAITING"
  })
})

/** Fills an empty database, and runs `backUp` just before the program stops. Only the release runs this. */
export const fillExchange = Effect.fnUntraced(function* (
  release: Release,
  program: string,
  database: string,
  variables: Variables,
  backUp: Effect.Effect<unknown>,
) {
  const exchange = yield* startExchange({
    release,
    program,
    database,
    variables,
    chain: firstChain(release, 6),
    lists: planOf(release).first,
    throttle: 3,
    bankAnswers: BANK_ANSWERS,
  })
  yield* fillDeposits(release, exchange)
  yield* changeLists(exchange)
  const isLater = isSince(release, "0.13.0")
  if (isLater) yield* changeListsInOutage(exchange)
  const streams = isLater ? yield* forEachStream((name) => exchange.readStream(name, "111")) : undefined
  const { entries, keys, sent, deadLetters } = yield* fillPayouts(exchange)
  yield* backUp
  assert.equal(yield* exchange.stop, 0)
  return { entries, keys, sent, deadLetters, streams }
}, Effect.scoped)

/** Waits for a state. Meanwhile it retries what a restore parks, which happens only when a delivery's turn comes. */
const retryUntil = ({ ask, look }: Exchange, what: string, holds: (state: State) => boolean) => {
  const retry = ask(`mutation {
    calls: retryActionDeliveries(state: PARKED, code: "restored") { changed }
    writes: retryActionDeliveries(state: PARKED, code: "records_lost") { changed }
  }`)
  return waitFor(what, Effect.andThen(retry, look), holds, PATIENCE_MS)
}

const needsDecision = ({ code }: State["unfinished"][number]) => code === "outcome_unknown" || code === "returned"

/** Lets the network read after a restore, and confirms the head that it has seen, up to which it must rescan. */
const rescan = Effect.fnUntraced(function* ({ node, ask, until }: Exchange, head: number) {
  const { hold } = yield* ask(`{ hold { cause payouts networks } }`)
  assert.deepEqual(hold, { cause: "RESTORED", payouts: true, networks: ["eth"] })
  yield* ask(`mutation { releaseHold(reading: true) { released } }`)
  const seen = ask(`{ network(id: "eth") { head { primary } } }`)
  yield* waitFor("the network has seen the head", seen, ({ network }) => network.head !== null, PATIENCE_MS)
  node.setChain(finalChain(head + 6))
  yield* until("the head is read", ({ block }) => block === head)
})

/**
 * Lets the payouts run, and then tells the exchange which of the parked ones the bank has paid. After a restore they all
 * wait for the release, which comes last.
 */
const finishPayouts = Effect.fnUntraced(function* (exchange: Exchange, isRestored: boolean) {
  const isHeld = ({ code }: State["unfinished"][number]) => isRestored && code === "held"
  yield* exchange.withdraw("bank", "finished", "finished")
  const { unfinished, keys } = yield* retryUntil(exchange, "only parked payouts are left", (state) =>
    state.unfinished.every((one) => needsDecision(one) || isHeld(one)),
  )
  const parked = unfinished.filter(needsDecision)
  for (const { id, code, event } of parked) {
    const outcome = event.payload.id === "parked-paid" ? "done: true, result: {}" : "done: false"
    const decision =
      code === "returned" ? `cancelActionDelivery(id: "${id}")` : `resolveActionDelivery(id: "${id}", ${outcome})`
    yield* exchange.ask(`mutation { ${decision} { id } }`)
  }
  if (isRestored) {
    const waiting = yield* retryUntil(exchange, "only held payouts are left", (state) => state.unfinished.every(isHeld))
    assert.deepEqual(waiting.keys, {})
    yield* exchange.ask(`mutation { releaseHold { released } }`)
  }
  yield* retryUntil(exchange, "the wires are settled", (state) => state.unfinished.length === 0)
  const names = parked.map(({ event: { payload } }) => payload.id ?? `reward-${payload.amount}`)
  return { parked: names, called: Object.keys(keys) }
})

/** Has the receivers of these sinks answer 404 to the first attempt at a deposit. */
const refuseOnce = ({ receiver }: Exchange, amount: string, sinks: ReadonlyArray<string>) => {
  const refusing = new Set(sinks)
  receiver.always(({ path, body }) => {
    const isRefused = itemsIn(JSON.parse(String(body))).includes(amount)
    return respond(isRefused && refusing.delete(path.slice(1)) ? 404 : 200)
  })
}

const SET_ASIDE = `{ deadLetters(network: "eth", first: 200) { edges { node { id sink reason payload } } } }`

/**
 * Decides on the payments that are set aside: it sends those that `sends` names, and discards the others. Returns each as its
 * amount, its ledger and its code.
 */
const decideSetAside = Effect.fnUntraced(function* ({ ask }: Exchange, sends: ReadonlyArray<string>) {
  const read = Effect.map(ask(SET_ASIDE), ({ deadLetters }) =>
    (deadLetters.edges as Array<{ node: { id: string; sink: string; reason: string; payload: any } }>).flatMap(
      ({ node: { id, sink, reason, payload } }) => {
        const code = /^set aside: (\w+)/.exec(reason)?.[1]
        if (code === undefined || (sink !== "actions" && sink !== "treasury")) return []
        return { id, code, name: `${payload.event.payment.amount} ${sink}` }
      },
    ),
  )
  const found = yield* read
  for (const { id, name } of found)
    if (sends.includes(name)) yield* ask(`mutation { replayDeadLetter(id: "${id}") { delivered } }`)
  for (const { id } of yield* read) yield* ask(`mutation { discardDeadLetter(id: "${id}") }`)
  return found.map(({ name, code }) => `${name} ${code}`)
})

export const SINKS_WITH_DEAD_LETTERS = ["ledger", "flaky", "paused", "throttled"]

/** The deposit that `ledger` has refused with 422, and the two retracted ones of each of `paused` and `throttled`. */
const NEVER_REPLAYED = 5

interface Continuation {
  readonly release: Release
  readonly program: string
  readonly database: string
  readonly variables: Variables
  /**
   * Sinks that get the last deposit only by an automatic replay, which 0.12.0 lacks. Their older dead letters have had
   * their turn by then.
   */
  readonly withRound?: ReadonlyArray<string>
  /** Set if the release's dead letters are replayed automatically. */
  readonly replaysOld?: boolean
  /** Set if a restore has put the database on hold. An upgrade must not. */
  readonly isRestored?: boolean
  /** The payments to send if they are set aside, each as its amount and its ledger. */
  readonly sends?: ReadonlyArray<string>
}

/** Continues from a recorded database, with a bank and receivers that accept everything. The release runs this too. */
export const continueExchange = Effect.fnUntraced(function* (options: Continuation) {
  const { withRound = [], replaysOld = false, isRestored = false } = options
  const { last: lists, headAtUpgrade, lastDeposit } = planOf(options.release)
  const lastAmount = String(100 + lastDeposit)
  // The program now declares the addresses as `changeList` has left them.
  const exchange = yield* startExchange({ ...options, chain: finalChain(headAtUpgrade), lists, throttle: 100 })
  const { node, ask, until } = exchange
  if (isRestored) yield* rescan(exchange, headAtUpgrade)
  const beforeResolving = yield* finishPayouts(exchange, isRestored)
  const { faults } = yield* ask(`{ faults { code } }`)
  assert.ok(
    faults.every(({ code }: { code: string }) => code !== "on_hold"),
    "nothing is on hold",
  )

  yield* ask(`mutation { resumeSink(id: "paused") { id } }`)
  const resent = yield* until("the retraction is resent", ({ sent }) => sent["flaky"]!.includes("retracted"))
  const oldLetters = new Set(resent.deadLetters.map(({ id }) => id))
  refuseOnce(exchange, lastAmount, withRound)
  // The action waits for 8 confirmations, and the network for 6.
  node.setChain(finalChain(lastDeposit + 5))
  yield* until("all blocks before the last deposit are read", ({ block }) => block === lastDeposit - 1)
  const setAside = yield* decideSetAside(exchange, options.sends ?? [])
  node.setChain(finalChain(lastDeposit + 8))
  yield* until("all blocks are read", ({ block }) => block === lastDeposit + 2)

  // Reads the deposits that the release has credited once more.
  const monitor = `id: "eth-customers-tokens"`
  yield* ask(`mutation { backfillMonitor(${monitor}, from: 1, to: 9, sinks: ["actions"]) { id } }`)
  const backfill = ask(`{ monitor(${monitor}) { backfill { state } } }`)
  yield* waitFor("the backfill is done", backfill, (data) => data.monitor.backfill.state === "DONE", PATIENCE_MS)

  yield* retryUntil(exchange, "the last deposit is rewarded", ({ keys }) => `reward-${lastAmount}` in keys)
  const { entries, keys, sent, deadLetters } = yield* retryUntil(
    exchange,
    "all is delivered",
    ({ behind, unfinished, deadLetters }) =>
      behind.length === 0 &&
      unfinished.length === 0 &&
      (!replaysOld || deadLetters.length <= NEVER_REPLAYED) &&
      deadLetters.every(({ id }) => oldLetters.has(id)),
  )
  return { exchange, setAside, after: { beforeResolving, entries, keys, sent, deadLetters } }
})

/** Reads each Stream from its beginning to the last deposit of the exchange of 0.13.0. */
export const readStreams = ({ readStream }: Exchange) => forEachStream((name) => readStream(name, "130"))

/** Continues each Stream after each of its saved items, and returns what comes up to the last deposit. */
export const resumeStreams = ({ readStream }: Exchange, saved: Streams<ReadonlyArray<StreamItem>>) =>
  forEachStream((name) => Effect.forEach(saved[name], ({ position }) => readStream(name, "130", position)))

/** Replays all dead letters, as an operator who has credited none of them by hand. */
export const replayByHand = Effect.fnUntraced(function* ({ ask, until }: Exchange) {
  for (const sink of SINKS_WITH_DEAD_LETTERS)
    yield* ask(`mutation { offerRetractions(network: "eth", sink: "${sink}") }`)
  yield* until("no retraction is dead", ({ deadLetters }) => deadLetters.every(({ kind }) => kind === "MATCH"))
  yield* ask(`mutation { replayDeadLetters { delivered } }`)
  return yield* until("all is delivered", ({ behind }) => behind.length === 0)
})

/** What `exchange-sqlite.json` and `exchange-postgres.json` hold. */
export interface Recording {
  readonly before: Effect.Success<ReturnType<typeof fillExchange>>
  readonly after: Effect.Success<ReturnType<typeof continueExchange>>["after"]
  /** Since 0.13.0, all items of each Stream in the end. */
  readonly streams?: Streams<ReadonlyArray<StreamItem>>
}
