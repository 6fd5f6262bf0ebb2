import { Clock, Deferred, Effect } from "effect"
import type { SourceRefused } from "../../../../../core/plugin/index.ts"
import type { Chain } from "../../reading/chain.ts"
import type { RpcFailure } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import type { Header } from "../../wire/header.ts"
import type { HashWindow } from "./hash-window.ts"

/** The hashes that one node has at the heights it was asked for. */
export interface Ballot {
  readonly node: RpcNode
  readonly latest: Header
  readonly hashes: ReadonlyMap<number, string>
}

/** After the first answer, the other nodes get this long plus a multiple of the time that it took. */
const GRACE = { ms: 2000, factor: 4 } as const

const ballotOf = (chain: Chain, node: RpcNode, heights: ReadonlyArray<number>): Effect.Effect<Ballot, RpcFailure> =>
  Effect.map(chain.headersOn(node, heights), ({ latest, headers }) => ({
    node,
    latest,
    hashes: new Map(headers.flatMap((header) => (header === null ? [] : [[header.number, header.hash]]))),
  }))

/** Asks nodes at the same time. Those that fail, or take much longer than the fastest, have no ballot. */
export const askNodes = Effect.fnUntraced(function* (
  chain: Chain,
  voters: ReadonlyArray<RpcNode>,
  heights: ReadonlyArray<number>,
): Effect.fn.Return<ReadonlyArray<Ballot>> {
  const began = yield* Clock.currentTimeMillis
  const answeredAt = yield* Deferred.make<number>()
  const grace = Effect.flatMap(Deferred.await(answeredAt), (at) => Effect.sleep(GRACE.ms + GRACE.factor * (at - began)))
  const ask = (node: RpcNode) =>
    Effect.raceFirst(
      chain.nodes.consult(node, () => ballotOf(chain, node, heights)),
      Effect.andThen(grace, chain.nodes.timedOut(node)),
    ).pipe(
      Effect.tap(Deferred.complete(answeredAt, Clock.currentTimeMillis)),
      Effect.orElseSucceed(() => null),
    )
  const ballots = yield* Effect.forEach(voters, ask, { concurrency: "unbounded" })
  return ballots.filter((ballot) => ballot !== null)
})

/** The highest height at which a node with this head can be compared with what was emitted, or with other nodes. */
const comparableHeight = (known: HashWindow, head: number): number | undefined =>
  head >= (known.newest?.primary ?? 0) ? head : known.atOrBefore(head)?.primary

/**
 * Asks all nodes for the newest emitted block and the `disputed` heights; if their heads differ, also for each other's
 * heads. Fails if no node answers.
 */
export const collectBallots = Effect.fnUntraced(function* (
  chain: Chain,
  known: HashWindow,
  disputed: ReadonlyArray<number>,
): Effect.fn.Return<
  { readonly first: ReadonlyArray<Ballot>; readonly final: ReadonlyArray<Ballot> },
  RpcFailure | SourceRefused
> {
  const round = Effect.fnUntraced(function* (voters: ReadonlyArray<RpcNode>, asked: ReadonlyArray<number | undefined>) {
    const heights = [...new Set(asked)].filter((height) => height !== undefined)
    const ballots = yield* askNodes(chain, voters, heights)
    return ballots.length > 0 ? ballots : [yield* chain.nodes.use((node) => ballotOf(chain, node, heights))]
  })
  const newest = known.newest?.primary
  const first = yield* round(chain.nodes.list, [newest, ...disputed])
  const isUnanimous = first.every(
    ({ latest }) => latest.hash === first[0]!.latest.hash && latest.number >= (newest ?? 0),
  )
  if (isUnanimous) return { first, final: first }
  const heads = first.map(({ latest }) => comparableHeight(known, latest.number))
  const answering = first.map(({ node }) => node)
  return { first, final: yield* round(answering, [newest, ...disputed, ...heads]) }
})
