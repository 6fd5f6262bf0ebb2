/*
 * Replays payments when their receiver is back. Otherwise an outage of 30 s, or one 404 from a proxy, would leave a deposit
 * uncredited or an orphaned one credited, until an operator noticed.
 *
 * A payment or its retraction that fails through no fault of its own is stored as a dead letter with `autoReplay`
 * (`withAutoReplay` in attempts.ts decides). While a sink has such dead letters, the network's owner repeats this round:
 *
 * 1. Waits: up to 2 s at first and after a success, then twice as long each time, up to 15 s.
 * 2. Orders them by age, but puts the recipients whose payments have failed last, in the order of those rounds. One
 *    recipient's payments take turns in the same way.
 * 3. Replays each with one attempt, beside the sink's other deliveries. It skips a match whose monitor is disabled or
 *    deleted, whose network is paused, or for which the throttle has no capacity.
 * 4. Stops at a failure that may mean that the receiver is down, so that such a receiver gets one request in each round.
 * 5. Goes on after a failure that may concern only one recipient, such as a 404 for a closed account. It then skips that
 *    recipient, and the dead letters that are resting. Each failure lets a dead letter rest twice as long. The newest of
 *    the untried ones go first, because the oldest are the likeliest to fail for good. After 15 s, any failure ends
 *    the round.
 *
 * For example, a ledger always answers 404 for 1,000 closed accounts, and once for Bob. The first round tries the oldest,
 * delivers Bob's payment, and tries the rest. The second tries one, and the third all the others. In the end, each is tried
 * in every 16th round. A payment that gets a 422 is left to an operator.
 *
 * A retraction that has used up its retries is not sent here, but by resender.ts, ahead of later matches.
 */
import { Clock, Effect, Option, Random, Stream } from "effect"
import type { AttemptPolicy } from "../../flow/delivery/attempt-policy.ts"
import { retryAfterOf } from "../../flow/delivery/attempts.ts"
import { RESEND_DELAYS } from "../../flow/delivery/resender.ts"
import type { Sender } from "../../flow/delivery/sender.ts"
import { Senders } from "../../flow/delivery/senders.ts"
import { type NetworkFault, OwnedNetwork } from "../../flow/ownership/owned-network.ts"
import { factsOf } from "../../model/match-facts.ts"
import { retryDelayMs } from "../../model/policy.ts"
import type { DeliveryError } from "../../plugin/contract/error.ts"
import type { AutoReplayKey } from "../../storage/dead-letter.ts"
import { type Replays, sinkRefusal } from "./replays.ts"

/** Rows per read, which keeps it to a few ms. */
const PAGE = 1_000

/** The most rounds from one attempt of a dead letter to its next, while the receiver is up. */
const MAX_REST_ROUNDS = 16

/** The age from which any failure ends a round. The next one sees new dead letters, and whether the receiver is still up. */
const MAX_ROUND_MS = 15_000

/** Whether a monitor's matches may be sent now. */
type IsActive = (monitor: string) => boolean

/** A dead letter, with what decides its place in a round. */
interface Waiting extends AutoReplayKey {
  /** The address that was paid. A retraction does not tell it, and so counts as a recipient of its own. */
  readonly recipient: string | undefined
  /** The number of the last round in which it failed, or 0. */
  failedIn: number
  /** For how many rounds from then on it is resting. */
  restRounds: number
}

const inTurns = (oldestFirst: ReadonlyArray<Waiting>): ReadonlyArray<Waiting> => {
  const letters = oldestFirst.toSorted((a, b) => a.failedIn - b.failedIn)
  const lastFailures = new Map(letters.map(({ recipient, failedIn }) => [recipient, failedIn]))
  return letters.toSorted((a, b) => lastFailures.get(a.recipient)! - lastFailures.get(b.recipient)!)
}

const withNewestUntriedFirst = (letters: ReadonlyArray<Waiting>): Array<Waiting> => [
  ...letters.filter(({ failedIn }) => failedIn === 0).toSorted((a, b) => b.died - a.died),
  ...letters.filter(({ failedIn }) => failedIn > 0),
]

/**
 * Whether the receiver may accept other recipients' payments after this failure. A 500 or a 403 can also mean that it is
 * down or refuses our secret, unless it has accepted something since the last round.
 */
const mayConcernOneRecipient = (failure: DeliveryError | null, isReceiverUp: boolean): boolean =>
  (failure?._tag === "Permanent" && failure.notFound === true) || (isReceiverUp && failure?._tag !== "RateLimited")

const replayToSink = Effect.fnUntraced(function* (
  replays: Replays,
  isActive: IsActive,
  sink: string,
  sender: Sender,
): Effect.fn.Return<never, NetworkFault, OwnedNetwork> {
  const { network, storage, sinkHandle } = yield* OwnedNetwork
  const clock = yield* Clock.Clock
  const handle = sinkHandle(sink)
  /** The dead letters of the last round, by `seq`. */
  let known = new Map<number, Waiting>()
  let rounds = 0
  let roundsSinceSuccess = 0
  let lastFailure: DeliveryError | null = null
  /** The sink's successes by the end of the last round. */
  let knownSuccesses = Infinity

  const hasLetters = Effect.map(storage.autoReplays(network, sink, { after: 0, limit: 1 }), ({ length }) => length > 0)

  const withRecipient = Effect.fnUntraced(function* (key: AutoReplayKey): Effect.fn.Return<Waiting, NetworkFault> {
    const untried = { ...key, failedIn: 0, restRounds: 0 }
    if (key.kind === "retracted") return { ...untried, recipient: `retraction ${key.seq}` }
    const payload = (yield* storage.deadLetter(network, key.seq))?.payload
    const recipient = payload ? factsOf(JSON.parse(payload)).transfer?.address : undefined
    return { ...untried, recipient }
  })

  const allLetters = Stream.paginate(0, (after) =>
    Effect.map(
      storage.autoReplays(network, sink, { after, limit: PAGE }),
      (page) => [page, page.length < PAGE ? Option.none() : Option.some(page.at(-1)!.died)] as const,
    ),
  ).pipe(
    Stream.mapEffect((key) => (known.has(key.seq) ? Effect.succeed(known.get(key.seq)!) : withRecipient(key))),
    Stream.runCollect,
  )

  /** The policy is asked just before the attempt, so it sees a change that was made while the replay waited for its turn. */
  const oneAttempt = ({ kind, monitor }: AutoReplayKey): AttemptPolicy => ({
    next: ({ retry, isDestination }) =>
      isDestination || (kind === "match" && !isActive(monitor)) ? null : { ...retry, maxAttempts: 1 },
    ended: (result) => {
      lastFailure = result._tag === "Dead" ? result.failure : null
    },
  })

  /** Replays a dead letter, and counts a match towards the throttle. Returns null if that has no capacity. */
  const replay = Effect.fnUntraced(function* (letter: AutoReplayKey) {
    const sending = replays.sendAutomatically({ seq: letter.seq, sink }, oneAttempt(letter))
    const throttle = handle.runtime?.throttle ?? null
    if (throttle === null || letter.kind === "retracted") return yield* sending

    const { throttleWindow } = sender
    if (throttleWindow.left(throttle, clock.currentTimeMillisUnsafe()) === 0) return null
    const reservation = throttleWindow.reserve(throttle, 1, clock.currentTimeMillisUnsafe())
    yield* Effect.addFinalizer(() => Effect.sync(() => throttleWindow.giveBack(reservation)))
    const replayed = yield* sending
    if (replayed._tag === "Delivered") throttleWindow.spend(throttle, reservation, clock.currentTimeMillisUnsafe())
    return replayed
  }, Effect.scoped)

  const round = Effect.gen(function* () {
    rounds++
    const letters = yield* allLetters
    known = new Map(letters.map((letter) => [letter.seq, letter]))
    const isReceiverUp = sender.successes() > knownSuccesses
    const failedRecipients = new Set<Waiting["recipient"]>()
    const deadline = clock.currentTimeMillisUnsafe() + MAX_ROUND_MS
    let queue = inTurns(letters)
    for (let i = 0; i < queue.length; i++) {
      const letter = queue[i]!
      const isResting = failedRecipients.size > 0 && rounds < letter.failedIn + letter.restRounds
      if (isResting || failedRecipients.has(letter.recipient)) continue
      const replayed = yield* replay(letter)
      if (replayed?._tag === "Delivered") roundsSinceSuccess = 0
      if (replayed?._tag !== "Dead" || !replayed.autoReplay) continue
      letter.failedIn = rounds
      letter.restRounds = Math.min(2 * Math.max(letter.restRounds, 1), MAX_REST_ROUNDS)
      const isOverdue = clock.currentTimeMillisUnsafe() > deadline
      if (isOverdue || !mayConcernOneRecipient(lastFailure, isReceiverUp)) break
      if (failedRecipients.size === 0) queue = [...queue.slice(0, i + 1), ...withNewestUntriedFirst(queue.slice(i + 1))]
      failedRecipients.add(letter.recipient)
    }
    knownSuccesses = sender.successes()
  })

  const takeRetryAfterMs = (): number | null => {
    const retryAfterMs = lastFailure && retryAfterOf(lastFailure)
    lastFailure = null
    return retryAfterMs
  }

  while (true) {
    yield* sender.autoReplayStored.wait()
    roundsSinceSuccess = 0
    knownSuccesses = Infinity
    while (yield* hasLetters) {
      if (sinkRefusal(sink, handle) !== null) {
        yield* handle.changed
        roundsSinceSuccess = 0
        continue
      }
      roundsSinceSuccess++
      yield* Effect.sleep(retryDelayMs(RESEND_DELAYS, roundsSinceSuccess, yield* Random.next, takeRetryAfterMs()))
      yield* round
    }
    known.clear()
  }
})

/** Replays the dead letters with `autoReplay` of all sinks of a network, for as long as this process owns it. */
export const replayAutomatically = Effect.fnUntraced(function* (replays: Replays, isActive: IsActive) {
  const { network, storage } = yield* OwnedNetwork
  const senders = yield* Senders
  for (const { sink } of yield* storage.deadLetterCounts(network)) senders.of(sink).autoReplayStored.notify()
  return yield* senders.runForEach((sender, sink) => replayToSink(replays, isActive, sink, sender))
})
