/*
 * Reports the reads of a monitor that give no value, such as a call that reverts. Without this, a monitor with a wrong
 * address or function could look healthy and never match.
 *
 * The answers of real samples and events are judged as they arrive. But the next one may be a day away, so reads are
 * also tried at the head, only to report problems. Such a run is called a trial. A new monitor gets one, and a monitor
 * with a problem gets more until the problem ends. Arguments that would come from an event are tried as zeros.
 *
 * For example, a new monitor reads `totalSupply()` from a contract that is not deployed yet, and its first trial
 * reports that. The next trial is due after a quarter of the time that the problem has lasted, and after at least 2 s:
 * once it has lasted 40 s, the wait is 10 s. The first trial that gets a value clears the problem.
 */
import { Clock, Effect } from "effect"
import {
  compareCursors,
  type Cursor,
  type Finding,
  type Interest,
  type SourceRefused,
} from "../../../../../core/plugin/index.ts"
import { SOONEST_CHECK_MS, waitToCheckAgain } from "../../../../shared/json-rpc/index.ts"
import type { DetailedInterest, Routing } from "../../routing/routing.ts"
import type { StateRoute } from "../../routing/state-route.ts"
import type { RpcFailure } from "../../rpc/errors.ts"
import type { Nodes } from "../../rpc/nodes.ts"
import { MAX_MEMBERS, type Row } from "../../selectors/each.ts"
import type { Read } from "../../selectors/reads/read.ts"
import {
  isComputed,
  isOwn,
  joinStates,
  type StateRequest,
  stateRequest,
  type Unread,
} from "../../selectors/reads/request.ts"
import { lackingHashes } from "../../wire/code.ts"
import { codeAt, fetchLatestHeader } from "../block-reads.ts"
import type { Peers } from "./peers.ts"
import {
  EventRead,
  type ReadFault,
  faultOf,
  FINE,
  listingVerdict,
  type ReadDiagnosis,
  verdictOf,
} from "./read-problems.ts"
import { readState } from "./reader.ts"

/** The most addresses of a selector at which a read is tried. */
const MAX_ADDRESSES = 100

const TRIALS_AT_ONCE = 4

/** After this time, a failed trial counts as hung. Errors come sooner, and fail only their own reads. */
const HUNG_MS = 10_000

/** The arguments for trying a read without an event. Zeros are a valid encoding of any arguments. */
const MADE_UP = "00".repeat(512)

type AnswerOf = (request: StateRequest) => string | null

/** A member of a state monitor, with its request for each read. */
export interface Member {
  readonly key: string
  readonly requests: ReadonlyArray<StateRequest>
}

/** What a read of an event or call gave. */
export interface EventAnswer {
  readonly cursor: Cursor
  readonly read: Read
  readonly request: StateRequest
  readonly answer: string | null
}

/** How one attempt at a read ended. Without `why`, it has a value. */
export interface ReadOutcome {
  readonly interest: Pick<Interest<unknown>, "id" | "selector">
  readonly read: Read
  readonly why: Unread | undefined
}

/** What is known about the reads of one monitor. */
interface Status {
  readonly interest: Interest<unknown>
  /** The reads of its events, by name; empty for a state monitor. */
  readonly ofEvents: ReadonlyMap<string, EventRead>
  /** The newest sample or event that was judged in this run. Blocks are read several times, and in any order. */
  newest: Cursor | null
  /** When the next trial is due; Infinity if none is needed. */
  dueAt: number
  problemSince: number | null
  /** Trials in a row that got no answers. */
  failures: number
  /** Whether the last of those took long, which any of the monitors that shared it may have caused. */
  hasHung?: boolean
}

/** The reads of one monitor that need no sample or event. A plugin's function is never tried. */
interface Trial {
  readonly status: Status
  readonly requests: ReadonlyArray<StateRequest>
  readonly judge: (block: number, answerOf: AnswerOf) => Effect.Effect<void, RpcFailure | SourceRefused>
}

/** Tracks the reads of a network's monitors, and reports those that have no value. */
export class ReadCheck {
  readonly #nodes: Nodes
  readonly #peers: Peers
  readonly #statuses = new Map<string, Status>()
  #report: ((finding: Finding) => Effect.Effect<void>) | undefined
  #routing: Routing | null = null

  constructor(nodes: Nodes, peers: Peers) {
    this.#nodes = nodes
    this.#peers = peers
  }

  /** Reports to a run from now on. Without one, nothing is checked. */
  begin(report: ((finding: Finding) => Effect.Effect<void>) | undefined): void {
    this.#report = report
    for (const status of this.#statuses.values()) status.newest = null
  }

  /** Notes which monitors were added, changed or removed. */
  track(routing: Routing): void {
    if (this.#report === undefined || routing.interests === this.#routing?.interests) return
    this.#routing = routing
    for (const [id, { interest }] of this.#statuses) {
      const current = routing.interests.get(id)
      if (current?.selector !== interest.selector || current?.revision !== interest.revision) this.#statuses.delete(id)
    }
    const add = (id: string, reads: ReadonlyArray<EventRead>) => {
      const interest = routing.interests.get(id)!
      const ofEvents = new Map(reads.map((one) => [one.read.name, one]))
      this.#statuses.set(id, { interest, ofEvents, newest: null, dueAt: 0, problemSince: null, failures: 0 })
    }
    for (const { id } of routing.states) if (!this.#statuses.has(id)) add(id, [])
    for (const { id, reads, contracts } of routing.details.values())
      if (reads !== null && !this.#statuses.has(id))
        add(
          id,
          reads.map((read) => new EventRead(read, contracts)),
        )
  }

  /**
   * Judges the members that were read at a block.
   *
   * @param answerOf undefined for an optional read that no node answered
   * @param listed the answer of the call that lists them, if there is one
   */
  noteSample(
    { id, watched, selector }: StateRoute,
    block: number,
    members: ReadonlyArray<Member>,
    answerOf: (request: StateRequest, member: string) => string | null | undefined,
    listed?: string | null,
  ): Effect.Effect<void> {
    const status = this.#statusOf(id, selector)
    if (status === undefined || block < (status.newest?.primary ?? 0)) return Effect.void
    status.newest = { primary: block, secondary: 0 }
    const hasEach = watched.keyType !== null
    const verdicts = watched.reads.map((read, i) => {
      const faults = new Map<string, ReadFault>()
      for (const { key, requests } of members) {
        const request = requests[i]!
        const answer = request.blocksAgo > block || isComputed(read) ? undefined : answerOf(request, key)
        const fault = answer === undefined ? null : faultOf(read, answer)
        if (fault !== null) faults.set(hasEach ? key : request.address, fault)
      }
      const verdict = verdictOf(read, faults, hasEach ? members.length : null)
      return [`reads.${read.name}`, read.isOptional ? { ...verdict, level: "warning" as const } : verdict] as const
    })
    if (listed === undefined) return this.#tell(status, verdicts, members.length > 0)
    return this.#tell(status, [["each", listingVerdict(watched.call!, listed)], ...verdicts], true)
  }

  /** Judges the answers for one monitor's events, which are in order. */
  noteEvents({ id, selector }: DetailedInterest, answers: ReadonlyArray<EventAnswer>): Effect.Effect<void> {
    const status = this.#statusOf(id, selector)
    if (status === undefined) return Effect.void
    const { newest } = status
    for (const { cursor, read, request, answer } of answers) {
      if ((newest !== null && compareCursors(cursor, newest) <= 0) || request.blocksAgo > cursor.primary) continue
      status.ofEvents.get(read.name)!.note(request.address, faultOf(read, answer))
      status.newest = cursor
    }
    return status.newest === newest ? Effect.void : this.#tellOfEvents(status, status.dueAt > 0)
  }

  /** Shows the failure of a plugin's function from its first attempt on, and until it gives a value again. */
  readonly noteRuns = Effect.fnUntraced(function* (this: ReadCheck, outcomes: ReadonlyArray<ReadOutcome>) {
    const ran = outcomes.filter(({ read, why }) => isComputed(read) && (why === undefined || why.isOfFunction))
    for (const own of Map.groupBy(ran, ({ interest, read }) => `${interest.id} ${read.name}`).values()) {
      const { interest, read, why } = own.find((one) => one.why !== undefined) ?? own[0]!
      const status = this.#statusOf(interest.id, interest.selector)
      const verdict: ReadDiagnosis = { level: read.isOptional ? "warning" : "error", problem: why?.reason ?? null }
      if (status !== undefined) yield* this.#send(status, `function of ${read.name}`, verdict)
    }
  })

  /** Runs the trials that are due. They share requests, except those that hung before or read another network. */
  readonly tryDue: Effect.Effect<void> = Effect.gen({ self: this }, function* () {
    const now = yield* Clock.currentTimeMillis
    const due = [...this.#statuses.values()].filter(({ dueAt }) => dueAt <= now)
    if (due.length === 0) return
    const head = Math.max(...this.#nodes.list.map((node) => node.head))
    const trials = due.flatMap((status) => {
      const route = this.#routing!.statesById.get(status.interest.id)
      const trial = route === undefined ? this.#trialOfEvents(status) : this.#trialOfState(status, route, head)
      // A list or factory may get its first member later.
      status.dueAt = trial.requests.length === 0 && route !== undefined ? now + SOONEST_CHECK_MS : Infinity
      return trial.requests.length === 0 ? [] : [trial]
    })
    const groups = Map.groupBy(trials, ({ status, requests }) =>
      (status.failures === 0 || !status.hasHung) && requests.every(isOwn) ? null : status,
    )
    const retry = (some: ReadonlyArray<Trial>) =>
      Effect.sync(() => {
        for (const { status } of some) status.dueAt = now + SOONEST_CHECK_MS
      })
    yield* Effect.forEach(groups.values(), (some) => this.#run(some).pipe(Effect.catch(() => retry(some))), {
      concurrency: TRIALS_AT_ONCE,
      discard: true,
    }).pipe(Effect.onInterrupt(() => retry(trials)))
  })

  /** Whether no monitor has calls to try. */
  get isEmpty(): boolean {
    return this.#statuses.size === 0
  }

  readonly #run = Effect.fnUntraced(function* (this: ReadCheck, trials: ReadonlyArray<Trial>) {
    const latest = yield* this.#nodes.use(fetchLatestHeader)
    const began = yield* Clock.currentTimeMillis
    const all = trials.flatMap(({ requests }) => requests)
    const parts = [
      yield* readState(this.#nodes, latest, all.filter(isOwn)),
      ...(yield* this.#peers.readLatest(all.filter((request) => !isOwn(request)))),
    ]
    const { answers, unread } = joinStates(parts)
    const hasHung = (yield* Clock.currentTimeMillis) - began >= HUNG_MS
    for (const { status, requests, judge } of trials) {
      const why = unread.get(requests.find(({ key }) => unread.has(key))?.key ?? "")
      if (why === undefined) yield* judge(latest.number, ({ key }) => answers.get(key) ?? null)
      // A sample or event was read meanwhile, and reports its own failures.
      else if (status.newest !== null) yield* this.#schedule(status, status.problemSince !== null)
      else {
        yield* this.#schedule(status, true)
        status.hasHung = hasHung
        if (++status.failures === 1) continue
        const problem = `the reads cannot be tried: no node answered them (${why.reason})`
        yield* this.#send(status, "reads", { level: why.isTemporary ? "warning" : "error", problem })
      }
    }
  })

  #trialOfState(status: Status, route: StateRoute, head: number): Trial {
    const { call } = route.watched
    if (call === null) return this.#trialOfMembers(status, route, route.membersAt(head))
    return {
      status,
      requests: isComputed(call.request) ? [] : [call.request],
      judge: (block, answerOf) => {
        const listed = answerOf(call.request)
        const rows = (call.keysOf(listed) ?? []).map((key) => ({ key }))
        const trial = this.#trialOfMembers(status, route, rows, listed)
        return trial.requests.length === 0 ? trial.judge(block, answerOf) : this.#run([trial])
      },
    }
  }

  #trialOfMembers(status: Status, route: StateRoute, rows: ReadonlyArray<Row>, listed?: string | null): Trial {
    const members = rows.slice(0, MAX_MEMBERS).flatMap((row) => {
      const requests =
        route.mayMatch?.({ kind: "state", key: route.fieldOf(row.key) }) === false ? "" : route.requestsOf(row)
      return typeof requests === "string" ? [] : [{ key: row.key, requests }]
    })
    return {
      status,
      requests: members.flatMap(({ requests }) => requests.filter((request) => !isComputed(request))),
      judge: (block, answerOf) =>
        // The head may be lower than a sample that was judged, and the next trial must still be set.
        Effect.andThen(this.#schedule(status, status.problemSince !== null), () =>
          this.noteSample(route, block, members, answerOf, listed),
        ),
    }
  }

  /**
   * The trial of a monitor of events. A read whose arguments come from the event is tried with zeros. That shows all
   * but a revert, which they may cause.
   */
  #trialOfEvents(status: Status): Trial {
    const tried = [...status.ofEvents.values()].flatMap((one) =>
      (one.addresses ?? []).slice(0, MAX_ADDRESSES).flatMap((address) => {
        const { hasFixedData, selector4 } = one.read
        if (selector4 === null || one.worksAt(address)) return []
        const request = hasFixedData
          ? one.read.request(() => address)
          : stateRequest("view", address, selector4 + MADE_UP, 0, one.read.network)
        return "problem" in request ? [] : [{ one, request }]
      }),
    )
    const judge = Effect.fnUntraced(function* (this: ReadCheck, block: number, answerOf: AnswerOf) {
      for (const { one, request } of tried) {
        if (request.blocksAgo > block) continue
        const fault = faultOf(one.read, answerOf(request))
        if (one.read.hasFixedData) one.note(request.address, fault)
        else one.noteMadeUp(request.address, fault !== "reverted" || (yield* this.#lacks(request)) ? fault : null)
      }
      yield* this.#tellOfEvents(status, true)
    })
    return { status, requests: tried.map(({ request }) => request), judge: judge.bind(this) }
  }

  /** Whether the contract's code shows that it does not have the function. */
  readonly #lacks = Effect.fnUntraced(function* (this: ReadCheck, { address, data, network }: StateRequest) {
    if (network !== null) return false
    const { client } = yield* this.#nodes.preferred
    const code = yield* Effect.orElseSucceed(client.call(codeAt(address)), () => null)
    return typeof code === "string" && lackingHashes(code, new Set([data.slice(0, 10)])).size > 0
  })

  /** A monitor's status; undefined if its selector has changed since the read began. */
  #statusOf(id: string, selector: unknown): Status | undefined {
    const status = this.#statuses.get(id)
    return status?.interest.selector === selector ? status : undefined
  }

  #tellOfEvents(status: Status, isTried: boolean): Effect.Effect<void> {
    const verdicts = Array.from(status.ofEvents, ([name, { verdict }]) => [`reads.${name}`, verdict] as const)
    return this.#tell(status, verdicts, isTried)
  }

  /**
   * Reports the verdicts on a monitor's reads. With `isTried`, the first trial is no longer needed, and the next is
   * scheduled only if there is a problem.
   */
  readonly #tell = Effect.fnUntraced(function* (
    this: ReadCheck,
    status: Status,
    verdicts: ReadonlyArray<readonly [subject: string, verdict: ReadDiagnosis]>,
    isTried: boolean,
  ) {
    if (status.failures > 0) yield* this.#send(status, "reads", FINE)
    status.failures = 0
    const hasProblem = verdicts.some(([, { problem }]) => problem !== null)
    if (isTried) yield* this.#schedule(status, hasProblem)
    for (const [subject, verdict] of verdicts) yield* this.#send(status, subject, verdict)
  })

  #schedule(status: Status, hasProblem: boolean): Effect.Effect<void> {
    return Effect.map(Clock.currentTimeMillis, (now) => {
      const since = (status.problemSince = hasProblem ? (status.problemSince ?? now) : null)
      status.dueAt = since === null ? Infinity : now + waitToCheckAgain(now - since)
    })
  }

  #send({ interest }: Status, subject: string, verdict: ReadDiagnosis): Effect.Effect<void> {
    return this.#report?.({ interest, subject, ...verdict }) ?? Effect.void
  }
}
