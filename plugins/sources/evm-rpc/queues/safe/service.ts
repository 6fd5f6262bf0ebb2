/*
 * Keeps the newest looks at the queues of a network's Safes. It asks in the background, so no block waits for a service.
 *
 * The Queue Service is asked about all Safes at once, in a round. A Safe that spoils that request is found by halving the
 * group, and is then read apart. The old list takes a request for each Safe, and is read independently of the rounds.
 */
import { Array as Arrays, Cause, Clock, Context, Effect, FiberMap, type Scope } from "effect"
import type { Egress, Secrets } from "../../../../../core/plugin/index.ts"
import type { Reader } from "../../reading/questions.ts"
import { type ShownInQueue, ShownProposals } from "../../reading/details/shown-proposals.ts"
import { type Listing, makeSafeClient, type QueueUnread, type SafeClient } from "./client.ts"
import { joinLooks } from "./join.ts"
import { type ListName, type SafeConfig, urlsOf } from "./lists.ts"
import { type CheckedProposal, type Look, lookAt } from "./look.ts"
import type { Quota, Turn } from "./quota.ts"
import type { ApprovedHash } from "./signatures.ts"

/** A Safe that waits longer than this for its turn gets a warning. */
const OVERDUE_MS = 3_600_000
/** A Safe is left out of the rounds when no monitor has asked for it for this long. */
const IDLE_MS = 15 * 60_000
/** The looks at a Safe are forgotten when no monitor has asked for them for this long. */
const UNUSED_MS = 24 * 3_600_000
/** The most Safes in one request, whose URL then has about 3 KB. */
const MAX_GROUP = 50
/** Beside the Queue Service, a Safe's old list is read at most at every this many samples. */
const OLD_LIST_STRIDE = 4
/** After this many failures of the Queue Service in a row, the old list gets full turns. */
const MAX_FAILURES = 3

const RAISE_QUOTA = "set safe_service.api_key to a key that nothing else uses, or watch fewer queues"

/** What is known of a Safe's queue. */
export interface KnownQueue {
  /** The newest looks at its lists, joined. There is none until a service has answered. */
  readonly look: Look | undefined
  /** The last two looks at each list. There are none until the main list has two, and the other has one. */
  readonly recent: ReadonlyArray<Look>
  /** Why the look may be out of date or incomplete; null if it is not. */
  readonly problem: string | null
}

export const UNKNOWN_QUEUE: KnownQueue = { look: undefined, recent: [], problem: null }

export interface SafeService {
  /** Returns at once what is known of a Safe's queue, and has it read again at its next turn. */
  readonly queueOf: (safe: string) => Effect.Effect<KnownQueue>
  /** Finds the proposal with a hash in the queues that are read. */
  readonly proposalOf: (
    hash: string,
  ) => { readonly safe: string; readonly look: Look; readonly proposal: CheckedProposal } | undefined
  /** Returns the hashes that signed proposals approve, also through further approvals, each with the Safe of such a proposal. */
  readonly approvers: () => ReadonlyMap<string, string>
}

/** The service of a running network. Whatever else reads samples knows of no proposals. */
export const SafeService = Context.Reference<SafeService>("blockwatcher/evm-rpc/SafeService", {
  defaultValue: () => ({
    queueOf: () => Effect.succeed(UNKNOWN_QUEUE),
    proposalOf: () => undefined,
    approvers: () => new Map(),
  }),
})

/** How the reading of one list goes for one Safe. */
interface Reads {
  /** The last two looks that succeeded, newest first. */
  looks: ReadonlyArray<Look>
  /** Why the last attempt failed, and how many in a row did. */
  failure: string | null
  failures: number
  /** What is amiss with the list although it answers. */
  doubt: string | null
  /** The quota in which it waits for a turn, and since when. */
  waiting: { readonly quota: Quota; readonly since: number } | null
}

interface Entry extends Readonly<Record<ListName, Reads>> {
  readonly safe: string
  look: Look | undefined
  readonly shown: ShownProposals
  /** Whether it is left out of the rounds, because the Queue Service does not know it or has too much for it. */
  isApart: boolean
  /** How often a monitor has asked for it, when that was last, and how many rounds had begun by then. */
  samples: number
  usedAt: number
  rounds: number
}

const newReads = (): Reads => ({ looks: [], failure: null, failures: 0, doubt: null, waiting: null })

const newEntry = (safe: string): Entry => ({
  safe,
  queue: newReads(),
  old: newReads(),
  look: undefined,
  shown: new ShownProposals(),
  isApart: false,
  samples: 0,
  usedAt: 0,
  rounds: -1,
})

const isUntried = ({ looks, failure }: Reads): boolean => looks.length === 0 && failure === null

const isInRound = ({ queue, isApart, usedAt }: Entry, now: number): boolean =>
  !isUntried(queue) && !isApart && now - usedAt <= IDLE_MS

const delayOf = ({ waiting }: Reads, now: number): string | null => {
  if (waiting === null) return null
  if (waiting.quota.isSpent(now)) return `the quota of Safe's service is used up; ${RAISE_QUOTA}`
  return now - waiting.since > OVERDUE_MS
    ? `it waits over an hour for its turn at Safe's service; ${RAISE_QUOTA}`
    : null
}

/** Notes why an attempt to read a list of these Safes has failed, if it has. */
const noteFailure = (
  list: ListName,
  group: ReadonlyArray<Entry>,
  attempt: Effect.Effect<void, { readonly reason: string }>,
) => {
  const note = (failure: string) => {
    for (const { shown } of group) shown.noteGap()
    for (const { [list]: reads } of group)
      Object.assign(reads, { failure, failures: reads.failures + 1, waiting: null })
  }
  return attempt.pipe(
    Effect.catch(({ reason }) => Effect.sync(() => note(reason))),
    Effect.catchDefect((defect) => {
      note("reading it failed unexpectedly; see the log")
      return Effect.logError(`reading the queue of the Safe ${group[0]!.safe} failed`, Cause.die(defect))
    }),
  )
}

export const makeSafeService = Effect.fnUntraced(function* (
  newReader: () => Reader,
  config: SafeConfig,
): Effect.fn.Return<SafeService & { readonly shownIn: ShownInQueue }, never, Egress | Secrets | Scope.Scope> {
  const egressAndSecrets = yield* Effect.context<Egress | Secrets>()
  const fibers = yield* FiberMap.make<string, void, never>()
  const start = (name: string, job: Effect.Effect<void>) => FiberMap.run(fibers, name, job, { onlyIfMissing: true })
  const entries = new Map<string, Entry>()
  const urls = urlsOf(config)
  const main: ListName = urls.queue === undefined ? "old" : "queue"
  const hasBoth = urls.queue !== undefined && urls.old !== undefined
  let rounds = 0

  /** Waits for a turn, and returns a client. That is made anew each time, so that a missing or replaced key is picked up. */
  const takeTurn = Effect.fnUntraced(function* (list: ListName, group: ReadonlyArray<Entry>, turn: Turn) {
    const client = yield* Effect.provideContext(makeSafeClient(config, list), egressAndSecrets)
    const waiting = { quota: client.quota, since: yield* Clock.currentTimeMillis }
    for (const entry of group) Object.assign(entry[list], { waiting, doubt: client.doubt })
    yield* client.quota.awaitTurn(turn)
    return client
  })

  const look = Effect.fnUntraced(function* (
    list: ListName,
    entry: Entry,
    listFrom: (nonce: bigint) => Effect.Effect<Listing, QueueUnread>,
  ) {
    const [last] = entry[list].looks
    const found = yield* lookAt({ listFrom, reader: newReader(), chainId: config.chain_id }, entry.safe, last)
    Object.assign(entry[list], { looks: last ? [found, last] : [found], failure: null, failures: 0, waiting: null })
    entry.look = joinLooks(found, entry[list === "old" ? "queue" : "old"].looks[0])
    const lists = hasBoth ? [entry.queue, entry.old] : [entry[main]]
    entry.shown.note(
      entry.look,
      entry.look.lack === null && lists.every(({ looks, failure }) => looks.length > 0 && failure === null),
    )
  })

  const readOldList = (entry: Entry, turn: Turn) => {
    const attempt = Effect.flatMap(takeTurn("old", [entry], turn), (client) =>
      look("old", entry, (nonce) => client.listOld(entry.safe, nonce)),
    )
    return noteFailure("old", [entry], attempt)
  }

  /** Reads the Queue Service for a group of Safes, or for each half if one Safe may be the reason for a failure. */
  const readGroup = (
    client: SafeClient,
    group: ReadonlyArray<Entry>,
    turn: Turn,
    isFurther: boolean,
  ): Effect.Effect<void> => {
    const verify = (entry: Entry, listing: Listing) => {
      entry.isApart = listing.isCut
      return noteFailure(
        "queue",
        [entry],
        look("queue", entry, () => Effect.succeed(listing)),
      )
    }
    const safes = group.map(({ safe }) => safe)
    // A first turn is free, so finding an unknown Safe at the start puts off no later round.
    const attempt = Effect.matchEffect(client.listQueued(safes, isFurther && turn !== "first"), {
      onSuccess: (listings) =>
        Effect.forEach(group, (entry) => verify(entry, listings.get(entry.safe)!), { concurrency: 4, discard: true }),
      onFailure: (failure): Effect.Effect<void, QueueUnread> => {
        if (failure.isOfOneSafe !== true) return Effect.fail(failure)
        if (group.length > 1)
          return Effect.forEach(Arrays.split(group, 2), (half) => readGroup(client, half, turn, true), {
            discard: true,
          })
        group[0]!.isApart = true
        return Effect.fail(failure)
      },
    })
    return noteFailure("queue", group, attempt)
  }

  const readQueues = (all: ReadonlyArray<Entry>, turn: Turn) => {
    const read = (group: ReadonlyArray<Entry>) =>
      noteFailure(
        "queue",
        group,
        Effect.flatMap(takeTurn("queue", group, turn), (client) => readGroup(client, group, turn, false)),
      )
    return Effect.forEach(Arrays.chunksOf(all, MAX_GROUP), read, { discard: true })
  }

  const untried = () => [...entries.values()].filter(({ queue }) => isUntried(queue))

  /** Reads the Safes that have not been read yet, also those that are added meanwhile. */
  const readNewQueues = Effect.gen(function* () {
    while (untried().length > 0) yield* readQueues(untried(), "first")
  })

  const readRound = (now: number) =>
    Effect.suspend(() => {
      rounds++
      return readQueues(
        [...entries.values()].filter((entry) => isInRound(entry, now)),
        "full",
      )
    })

  const refreshQueue = Effect.fnUntraced(function* (entry: Entry, now: number) {
    if (isUntried(entry.queue)) yield* start("first", readNewQueues)
    else if (entry.isApart) yield* start(`apart ${entry.safe}`, readQueues([entry], "spare"))
    // Of the Safes of one sample, only the first begins a round.
    else if (entry.rounds === rounds) yield* start("round", readRound(now))
    entry.rounds = rounds
  })

  const refreshOldList = Effect.fnUntraced(function* (entry: Entry) {
    const isSpare = hasBoth && (entry.isApart || entry.queue.failures < MAX_FAILURES)
    if (isUntried(entry.old)) yield* start(`old ${entry.safe}`, readOldList(entry, "first"))
    else if (!isSpare) yield* start(`old ${entry.safe}`, readOldList(entry, "full"))
    else if (entry.samples % OLD_LIST_STRIDE === 0) yield* start(`spare ${entry.safe}`, readOldList(entry, "spare"))
  })

  const problemOf = (entry: Entry, now: number): string | null => {
    const { failure } = entry.old
    const beside =
      hasBoth && failure !== null ? `${failure}; to do without the old list, set only safe_service.queue_url` : null
    return entry[main].failure ?? delayOf(entry[main], now) ?? beside ?? entry[main].doubt
  }

  const queueOf = Effect.fnUntraced(function* (safe: string): Effect.fn.Return<KnownQueue> {
    const now = yield* Clock.currentTimeMillis
    const entry = entries.get(safe) ?? newEntry(safe)
    entries.set(safe, Object.assign(entry, { usedAt: now, samples: entry.samples + 1 }))
    for (const [other, { usedAt }] of entries) if (now - usedAt > UNUSED_MS) entries.delete(other)
    if (main === "queue") yield* refreshQueue(entry, now)
    if (main === "old" || hasBoth) yield* refreshOldList(entry)
    const hasEnough = entry[main].looks.length === 2 && !(hasBoth && entry.old.looks.length === 0)
    return {
      look: isUntried(entry[main]) ? undefined : entry.look,
      recent: hasEnough ? [...entry.queue.looks, ...entry.old.looks] : [],
      problem: problemOf(entry, now),
    }
  })

  const proposalOf = (hash: string) => {
    const entry = entries.values().find(({ look }) => look?.proposals.has(hash))
    return entry && { safe: entry.safe, look: entry.look!, proposal: entry.look!.proposals.get(hash)! }
  }

  /** Whether the Safe of the approved proposal would take an approval as a signature. */
  const isAccepted = ({ hash, by, on }: ApprovedHash): boolean => {
    const approved = proposalOf(hash)
    return approved !== undefined && approved.look.owners.has(by) && (on === null || on === approved.safe)
  }

  const approvers = () => {
    const found = new Map<string, string>()
    for (const { safe, look: newest } of entries.values())
      for (const { signers, approves } of newest?.proposals.values() ?? [])
        if (signers.length > 0) for (const { hash } of approves.filter(isAccepted)) found.set(hash, safe)
    for (const [hash, safe] of found)
      for (const further of proposalOf(hash)!.proposal.approves.filter(isAccepted)) found.set(further.hash, safe)
    return found
  }

  const shownIn = (safe: string) =>
    Effect.map(Clock.currentTimeMillis, (now) => {
      const entry = entries.get(safe)
      return entry !== undefined && now - entry.usedAt <= IDLE_MS && problemOf(entry, now) === null
        ? entry.shown
        : undefined
    })

  return { queueOf, shownIn, proposalOf, approvers }
})
