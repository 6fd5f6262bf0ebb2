import { Array as Arr, Clock, Effect, Latch, Result } from "effect"
import type { Interest, SourceRun } from "../../../../core/plugin/index.ts"
import type { Routing } from "../routing/routing.ts"
import { isTokenStandard } from "../routing/signature-check.ts"
import { isTransient } from "../rpc/errors.ts"
import type { Selector } from "../selectors/selector.ts"
import { type Log, readLogs } from "../wire/logs.ts"
import { toQuantity } from "../wire/values.ts"
import type { Chain } from "./chain.ts"
import { getLogs } from "./logs/get-logs.ts"

/** How many of the newest blocks are read. Only contracts without a log go on to the next size, so a busy one costs little. */
const BLOCKS = [5, 100, 1000]

/** The most addresses that are checked for one event of a monitor, and the most in one request. */
const MAX_ADDRESSES = 100

/** The most requests in a second. */
const PER_SECOND = 10

/** The wait after the first look that has settled nothing. It doubles with each further one. */
const RETRY_MS = 10_000

/** An event that a monitor wants of one contract, or of any if `address` is null. */
interface Target {
  readonly interest: Interest<Selector>
  readonly topic: string
  readonly address: string | null
}

const keyOf = ({ topic, address }: Target): string => `${topic} ${address}`

const targetsOf = ({ logs, interests, factories }: Routing): ReadonlyArray<Target> => {
  // The creations of a factory are asked for under its key.
  const users = Map.groupBy(factories, ({ factory }) => factory.key)
  return logs.filteredByArguments.flatMap((asked) => {
    const { addresses, event } = asked
    const topic = event.topic0
    if (topic === null || (addresses === null && isTokenStandard(event))) return []
    return (users.get(asked.id) ?? [asked]).flatMap(({ id }) => {
      const interest = interests.get(id)
      // Nobody can correct the signatures of a monitor that a watch derives.
      if (interest === undefined || interest.custody?.() !== undefined) return []
      return (addresses?.slice(0, MAX_ADDRESSES) ?? [null]).map((address) => ({ interest, topic, address }))
    })
  })
}

/** Groups targets so that one filter covers each group. */
const groupsOf = (targets: ReadonlyArray<Target>): ReadonlyArray<ReadonlyArray<Target>> =>
  [...Map.groupBy(targets, ({ topic, address }) => `${topic} ${address === null}`).values()]
    .flatMap((ofTopic) => Arr.chunksOf(Map.groupBy(ofTopic, keyOf).values(), MAX_ADDRESSES))
    .map((chunk) => chunk.flat())

/**
 * Checks the signatures of monitors with `args`, by a look at their contracts' recent logs without that filter. With a
 * misplaced `indexed`, the node filters out the very logs that would show the mistake. Like `CodeCheck`, it runs next to
 * the network, and its failed requests count against no node.
 */
export class FilterCheck {
  readonly #chain: Chain
  readonly #sizes: ReadonlySet<number>
  readonly #due = Latch.makeUnsafe(false)
  /** How often each target was looked at, and when it is next. That is never once it is settled. */
  readonly #looks = new WeakMap<Interest<Selector>, Map<string, { readonly count: number; readonly dueAt: number }>>()
  #routing: Routing | undefined
  #head = 0

  constructor(chain: Chain, maxBlocks: number) {
    this.#chain = chain
    this.#sizes = new Set(BLOCKS.map((blocks) => Math.min(blocks, maxBlocks)))
  }

  /** Takes the current routing and head. Call it after each poll. */
  track(routing: Routing, head: number): void {
    const isNew = routing.logs !== this.#routing?.logs
    this.#routing = routing
    this.#head = head
    if (isNew) this.#due.openUnsafe()
  }

  readonly follow = Effect.fnUntraced(function* (this: FilterCheck, { report }: SourceRun<Selector>) {
    if (report === undefined) return yield* Effect.never
    const lookOf = (target: Target) => this.#looks.get(target.interest)?.get(keyOf(target)) ?? { count: 0, dueAt: 0 }
    yield* this.#due.await
    for (;;) {
      this.#due.closeUnsafe()
      const routing = this.#routing!
      const targets = targetsOf(routing)
      const began = yield* Clock.currentTimeMillis
      for (const group of groupsOf(targets.filter((target) => lookOf(target).dueAt <= began))) {
        const { logs, unread } = yield* this.#recentLogs(group)
        const ids = new Set(group.map(({ interest }) => interest.id))
        const verdicts = routing.signatures.checkEarlier(logs, group[0]!.topic, ids, this.#head)
        for (const verdict of verdicts)
          yield* report({ ...verdict, interest: routing.interests.get(verdict.interest)!, decodedAt: this.#head })
        const warned = verdicts.filter(({ level, problem }) => level === "warning" && problem !== null)
        const now = yield* Clock.currentTimeMillis
        for (const target of group) {
          const { interest, address } = target
          // Any log that decodes ends the warning about a stranger's, but the monitor's own filter hides most of them.
          const isOpen =
            unread.has(address) || (address === null && warned.some((verdict) => verdict.interest === interest.id))
          const { count } = lookOf(target)
          const look = { count: count + 1, dueAt: isOpen ? now + RETRY_MS * 2 ** count : Infinity }
          this.#looks.getOrInsertComputed(interest, () => new Map()).set(keyOf(target), look)
        }
      }
      const dueAt = targets.reduce((soonest, target) => Math.min(soonest, lookOf(target).dueAt), Infinity)
      yield* dueAt === Infinity
        ? this.#due.await
        : Effect.timeoutOption(this.#due.await, dueAt - (yield* Clock.currentTimeMillis))
    }
  })

  /**
   * Reads the recent logs of a group, as far back as a node serves them at once. `unread` has the addresses whose logs a
   * failure may have hidden.
   */
  readonly #recentLogs = Effect.fnUntraced(function* (this: FilterCheck, group: ReadonlyArray<Target>) {
    const silent = new Set(group.map(({ address }) => address))
    const answers: Array<ReadonlyArray<Log>> = []
    for (const { client } of this.#chain.nodes.ready({})) {
      for (const blocks of this.#sizes) {
        if (silent.size === 0) break
        yield* Effect.sleep(1000 / this.#chain.spareRate(PER_SECOND))
        const to = this.#head
        const from = Math.max(0, to - blocks + 1)
        const address = silent.has(null) ? null : [...silent].filter((contract) => contract !== null)
        const call = getLogs(
          { address, topics: [[group[0]!.topic]] },
          { fromBlock: toQuantity(from), toBlock: toQuantity(to) },
        )
        const answer = yield* client.call(call).pipe(
          Effect.flatMap((raw) => client.read(() => readLogs(raw, from, to).logs)),
          Effect.result,
        )
        if (Result.isFailure(answer)) {
          yield* Effect.logDebug(`could not read recent logs to check a signature: ${answer.failure.reason}`)
          const isRefused = !isTransient(answer.failure) && answer.failure.kind !== "malformed"
          if (isRefused && blocks > BLOCKS[0]!) silent.clear()
          break
        }
        answers.push(answer.success)
        for (const log of answer.success) silent.delete(address === null ? null : log.address)
        if (from === 0 || blocks === Math.max(...this.#sizes)) silent.clear()
      }
    }
    return { logs: answers.flat().filter(({ topics }) => topics[0]?.toLowerCase() === group[0]!.topic), unread: silent }
  })
}
