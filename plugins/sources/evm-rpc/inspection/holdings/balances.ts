import { Effect, Result } from "effect"
import { type SourceError, SourceUnavailable } from "../../../../../core/plugin/index.ts"
import { blockByNumber, headerAt, lacks } from "../../reading/block-reads.ts"
import { sharedCall } from "../../reading/state/calls.ts"
import { learnedOf } from "../../reading/state/learned.ts"
import { readState } from "../../reading/state/reader.ts"
import { divide, GOES_ALONE, sharedOutput } from "../../reading/state/shared-call.ts"
import { unavailable } from "../../rpc/errors.ts"
import type { Nodes, RpcNode } from "../../rpc/nodes.ts"
import { BALANCE_OF } from "../../selectors/reads/read.ts"
import { type StateRequest, stateRequest } from "../../selectors/reads/request.ts"
import { addressTopic } from "../../wire/token-transfer.ts"
import { toQuantity } from "../../wire/values.ts"

/* Looks for balances of tokens that have no monitor yet. It needs no logs, and usually one call for a whole watch. */

/** A token and one of its possible holders, both in lower case. */
export interface Pair {
  readonly holder: string
  readonly token: string
}

/** A balance above zero that was read at a block. */
export interface Sighting extends Pair {
  readonly block: number
  readonly amount: bigint
}

interface Answers {
  /** The time of the block, in seconds since 1970. */
  readonly time: number
  readonly words: ReadonlyArray<string | null>
}

/**
 * Reads balances by the block's number in shared calls alone, which spares the header. Gives null if that form does not
 * work.
 */
const readCheaply = Effect.fnUntraced(function* (node: RpcNode, block: number, requests: ReadonlyArray<StateRequest>) {
  const { traits } = yield* learnedOf(node)
  const { groups, singles } = divide(requests, traits)
  if (singles.length > 0) return null
  const calls = groups.map((group) => sharedCall(group, toQuantity(block), traits.overrides))
  const answers = yield* Effect.orElseSucceed(node.client.batch(calls), () => [])
  const outputs = answers.map((answer) => sharedOutput(Result.getOrNull(answer)))
  const words = outputs.flatMap((output) => output?.answers.filter((word) => word !== GOES_ALONE) ?? [])
  const time = outputs[0]?.blockCheck.timestamp ?? null
  return time === null || words.length !== requests.length ? null : ({ time, words } satisfies Answers)
})

/** Reads balances as monitors do, which works on any node and finds out which form it takes. */
const readSurely = Effect.fnUntraced(function* (nodes: Nodes, block: number, requests: ReadonlyArray<StateRequest>) {
  const header = yield* nodes.use(
    Effect.fnUntraced(function* (node) {
      const answer = yield* Effect.result(node.client.call(blockByNumber(block)))
      return (yield* headerAt(node, answer, block)) ?? (yield* lacks(node, block))
    }),
  )
  const { answers, unread } = yield* readState(
    nodes,
    { ...header, orLater: true, reverted: new Set(requests) },
    requests,
  )
  const failure = unread.values().find(({ exceedsLimits }) => !exceedsLimits)
  if (failure !== undefined) return yield* new SourceUnavailable({ reason: failure.reason })
  return { time: header.timestamp ?? 0, words: requests.map(({ key }) => answers.get(key) ?? null) } satisfies Answers
})

/** Reads the balances at one block, and gives those above zero. A contract that does not answer has none. */
export const readBalances = Effect.fnUntraced(
  function* (nodes: Nodes, block: number, pairs: ReadonlyArray<Pair>) {
    if (pairs.length === 0) return { time: 0, sightings: [] }
    const requests = pairs.map(({ holder, token }) =>
      stateRequest("view", token, BALANCE_OF + addressTopic(holder).slice(2)),
    )
    const { time, words }: Answers =
      (yield* nodes.use((node) => readCheaply(node, block, requests))) ?? (yield* readSurely(nodes, block, requests))
    const sightings = pairs.flatMap(({ holder, token }, i): ReadonlyArray<Sighting> => {
      const amount = words[i]?.length === 66 ? BigInt(words[i]) : 0n
      return amount > 0n ? [{ holder, token, block, amount }] : []
    })
    return { time, sightings }
  },
  Effect.catchTag("RpcFailure", unavailable),
)

/** Blocks are read until no two neighbours among them are more than this many seconds apart. */
const MAX_GAP_S = 90

/** The most that the blocks before the newest may cost: in blocks, in balances, and in time. */
const MOST = { blocks: 240, balances: 200_000, time: "30 seconds" } as const

/** A block that was read. Its time is null if no node has its state. */
interface Probe {
  readonly block: number
  readonly time: number | null
}

/** The newest block that `findSightings` has read. The next search usually begins there, and so need not ask for its time. */
const newestProbes = new WeakMap<Nodes, Probe>()

/**
 * Finds the tokens that their holders had at some time after the block `after`, up to `head`. It gives the highest balance
 * of each. It reads the head, and then halves the longest stretch that it has not read. For example, after a stop of an
 * hour it reads about 64 blocks, and so finds a deposit that stayed for two minutes.
 */
export const findSightings = Effect.fnUntraced(function* (
  nodes: Nodes,
  pairs: ReadonlyArray<Pair & { readonly after: number }>,
  head: number,
): Effect.fn.Return<ReadonlyArray<Sighting>, SourceError> {
  const first = pairs.reduce((least, { after }) => Math.min(least, after), head)
  if (first === head) return []
  const highest = new Map<string, Sighting>()
  const probe = Effect.fnUntraced(function* (block: number) {
    const wanted = pairs.filter(({ after }) => after <= block)
    const { time, sightings } = yield* readBalances(nodes, block, wanted)
    for (const one of sightings)
      if (one.amount >= (highest.get(one.holder + one.token)?.amount ?? 0n)) highest.set(one.holder + one.token, one)
    return { block, time }
  })
  const probeOld = (block: number) => Effect.orElseSucceed(probe(block), (): Probe => ({ block, time: null }))

  const last = newestProbes.get(nodes)
  const newest = yield* probe(head)
  yield* Effect.gen(function* () {
    const probes: Array<Probe> = [last?.block === first ? last : yield* probeOld(first), newest]
    while (probes.length < Math.min(MOST.blocks, MOST.balances / pairs.length)) {
      const gaps = probes.slice(1).map(({ block, time }, i) => {
        const before = probes[i]!
        return time === null || block - before.block < 2 ? 0 : time - (before.time ?? -Infinity)
      })
      const i = gaps.lastIndexOf(Math.max(...gaps))
      if (gaps[i]! <= MAX_GAP_S) return
      probes.splice(i + 1, 0, yield* probeOld(Math.floor((probes[i]!.block + probes[i + 1]!.block) / 2)))
    }
  }).pipe(Effect.timeoutOption(MOST.time))
  newestProbes.set(nodes, newest)
  return [...highest.values()]
})
