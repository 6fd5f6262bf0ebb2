/* What 0.12.0 leaves in the database of program.ts, and how the exchange continues from there. */
import assert from "node:assert/strict"
import { Effect } from "effect"
import { respond } from "../../support/receiver.ts"
import { waitFor } from "../../support/wait.ts"
import { PATIENCE_MS } from "../receivers.ts"
import { type Exchange, itemsIn, startExchange, type State, type Variables } from "./services.ts"
import { ALICE, BOB, CAROL, DAVE, ERIN, finalChain, firstChain, FRANK, HOT_WALLET, OLD_WALLET } from "./transfers.ts"

const HEAD_AT_UPGRADE = 17

/** The statuses with which the receiver of the sink `ledger` refuses these deposits, and the retraction of 8. */
const REFUSALS: Readonly<Record<string, number>> = { 2: 503, 3: 404, 4: 422, retracted: 404 }

/** Each payout is named after the state in which 0.12.0 leaves it. These are the answers that lead there. */
const BANK_ANSWERS = {
  refused: respond(422, { body: "{}" }),
  "failed-once": respond(503),
  "parked-paid": { kind: "reset" },
  "parked-unpaid": { kind: "reset" },
  "in-flight": { kind: "hang" },
} as const

const fillDeposits = Effect.fnUntraced(function* ({ node, receiver, ask, until }: Exchange) {
  let down: ReadonlyArray<string> = []
  receiver.always(({ path, body }) => {
    if (down.includes(path)) return respond(503)
    return respond((path === "/ledger" && REFUSALS[itemsIn(JSON.parse(String(body)))[0]!]) || 200)
  })
  yield* ask(`mutation { pauseSink(id: "paused") { id } }`)
  node.setChain(firstChain(HEAD_AT_UPGRADE - 1))
  yield* until(
    "six deposits are credited and rewarded",
    ({ block, behind, keys, unfinished }) =>
      block === 10 && behind.length === 0 && Object.keys(keys).length === 6 && unfinished.length === 0,
  )

  down = ["/durable", "/flaky"]
  node.setChain(finalChain(HEAD_AT_UPGRADE))
  yield* until(
    "8 is reverted, and two more deposits are credited and rewarded",
    ({ block, behind, keys, entries, unfinished }) =>
      block === 11 &&
      behind.join() === "durable" &&
      entries.includes("revert 8") &&
      Object.keys(keys).length === 8 &&
      unfinished.length === 0,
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

const fillPayouts = Effect.fnUntraced(function* ({ withdraw, until }: Exchange) {
  for (const id of ["finished", "refused", "failed-once", "in-flight"]) yield* withdraw("bank", id, id)
  for (const id of ["parked-paid", "parked-unpaid"]) yield* withdraw("wire", id, id)
  yield* until("the bank is called", ({ keys }) => "in-flight" in keys)
  // It waits behind the unanswered call, which is for the same customer.
  yield* withdraw("bank", "in-flight", "unsent")
  return yield* until("each payout is in its state", ({ unfinished, keys, entries }) => {
    const states = unfinished.map(({ state }) => state).toSorted()
    const isQueued = "failed-once" in keys && entries.includes("reserved unsent")
    return isQueued && states.join() === "PARKED,PARKED,RUNNING,WAITING,WAITING"
  })
})

/** Fills an empty database, and runs `backUp` just before the program stops. Only the release runs this. */
export const fillExchange = Effect.fnUntraced(function* (
  program: string,
  database: string,
  variables: Variables,
  backUp: Effect.Effect<unknown>,
) {
  const exchange = yield* startExchange({
    program,
    database,
    variables,
    chain: firstChain(6),
    lists: { customers: [ALICE, BOB, CAROL, DAVE, ERIN], wallets: [HOT_WALLET, OLD_WALLET] },
    throttle: 3,
    bankAnswers: BANK_ANSWERS,
  })
  yield* fillDeposits(exchange)
  yield* changeLists(exchange)
  const { entries, keys, sent, deadLetters } = yield* fillPayouts(exchange)
  yield* backUp
  assert.equal(yield* exchange.stop, 0)
  return { entries, keys, sent, deadLetters }
}, Effect.scoped)

/** Waits for a state. Meanwhile it retries what a restore parks, which happens only when a delivery's turn comes. */
const retryUntil = ({ ask, look }: Exchange, what: string, holds: (state: State) => boolean) => {
  const retry = ask(`mutation {
    calls: retryActionDeliveries(state: PARKED, code: "restored") { changed }
    writes: retryActionDeliveries(state: PARKED, code: "records_lost") { changed }
  }`)
  return waitFor(what, Effect.andThen(retry, look), holds, PATIENCE_MS)
}

/** Lets the payouts run, and then tells the exchange which of the two wires the bank has paid. */
const finishPayouts = Effect.fnUntraced(function* (exchange: Exchange) {
  yield* exchange.withdraw("bank", "finished", "finished")
  const { unfinished: parked, keys } = yield* retryUntil(exchange, "only the wires are left", ({ unfinished }) =>
    unfinished.every(({ code }) => code === "outcome_unknown"),
  )
  for (const { id, event } of parked) {
    const outcome = event.payload.id === "parked-paid" ? "done: true, result: {}" : "done: false"
    yield* exchange.ask(`mutation { resolveActionDelivery(id: "${id}", ${outcome}) { id } }`)
  }
  yield* retryUntil(exchange, "the wires are settled", ({ unfinished }) => unfinished.length === 0)
  return { parked: parked.map(({ event }) => event.payload.id!), called: Object.keys(keys) }
})

/** Has the receivers of these sinks answer 404 to the first attempt at the last deposit. */
const refuseLastDepositOnce = ({ receiver }: Exchange, sinks: ReadonlyArray<string>) => {
  const refusing = new Set(sinks)
  receiver.always(({ path, body }) => {
    const isLastDeposit = itemsIn(JSON.parse(String(body))).includes("122")
    return respond(isLastDeposit && refusing.delete(path.slice(1)) ? 404 : 200)
  })
}

/**
 * Continues from a recorded database, with a bank and receivers that accept everything. The release runs this too.
 *
 * @param withRound sinks that get the last deposit only by an automatic replay, which the release lacks. Their older dead
 * letters have had their turn by then.
 */
export const continueExchange = Effect.fnUntraced(function* (
  program: string,
  database: string,
  variables: Variables,
  withRound: ReadonlyArray<string> = [],
) {
  const exchange = yield* startExchange({
    program,
    database,
    variables,
    chain: finalChain(HEAD_AT_UPGRADE),
    // The program now declares the addresses as `changeList` has left them.
    lists: { customers: [ALICE, BOB, FRANK], wallets: [HOT_WALLET, ERIN] },
    throttle: 100,
  })
  const { node, ask, until } = exchange
  const beforeResolving = yield* finishPayouts(exchange)

  yield* ask(`mutation { resumeSink(id: "paused") { id } }`)
  const resent = yield* until("the retraction is resent", ({ sent }) => sent["flaky"]!.includes("retracted"))
  const oldLetters = new Set(resent.deadLetters.map(({ id }) => id))
  refuseLastDepositOnce(exchange, withRound)
  node.setChain(finalChain(30))
  yield* until("all blocks are read", ({ block }) => block === 24)

  // Reads the deposits that 0.12.0 has credited once more.
  const monitor = `id: "eth-customers-tokens"`
  yield* ask(`mutation { backfillMonitor(${monitor}, from: 1, to: 9, sinks: ["actions"]) { id } }`)
  const backfill = ask(`{ monitor(${monitor}) { backfill { state } } }`)
  yield* waitFor("the backfill is done", backfill, (data) => data.monitor.backfill.state === "DONE", PATIENCE_MS)

  yield* retryUntil(exchange, "the last deposit is rewarded", ({ keys }) => "reward-122" in keys)
  const { entries, keys, sent, deadLetters } = yield* retryUntil(
    exchange,
    "all is delivered",
    ({ behind, unfinished, deadLetters }) =>
      behind.length === 0 && unfinished.length === 0 && deadLetters.every(({ id }) => oldLetters.has(id)),
  )
  return { beforeResolving, entries, keys, sent, deadLetters }
}, Effect.scoped)

/** What `exchange-sqlite.json` and `exchange-postgres.json` hold. */
export interface Recording {
  readonly before: Effect.Success<ReturnType<typeof fillExchange>>
  readonly after: Effect.Success<ReturnType<typeof continueExchange>>
}
