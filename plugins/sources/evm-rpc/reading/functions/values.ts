/* A function may answer differently each time. So it runs once per block and arguments, and its value is stored before any use. */
import { Deferred, Effect } from "effect"
import {
  isOwn,
  joinStates,
  pluginRequest,
  type StateAnswers,
  type StateRequest,
  type Unread,
  webKey,
} from "../../selectors/reads/request.ts"
import type { Chain, Reading } from "../chain.ts"
import type { BlockId } from "../state/block-proof.ts"
import { readAtDistances } from "../state/reader.ts"
import { loadReads, storeReads } from "../state/stored-reads.ts"

type Requests = ReadonlyArray<StateRequest>

/** Takes the values of one function from the store, and computes those that no other read is computing. */
const computeOnce = Effect.fnUntraced(function* <E>(
  chain: Chain,
  block: BlockId,
  requests: Requests,
  compute: (requests: Requests) => Effect.Effect<StateAnswers, E>,
): Effect.fn.Return<StateAnswers, E> {
  const { computing, keep: put = chain.answers.put } = chain
  const storing = { ...chain, answers: { ...chain.answers, put } }
  const idOf = ({ key }: StateRequest) => `${block.hash} ${key}`
  const answers = new Map<string, string | null>()
  const unread = new Map<string, Unread>()

  const read = Effect.fnUntraced(function* (own: Requests) {
    if (own.length === 0) return
    const known = (yield* loadReads(chain, block.number, block.number))(block.hash)
    for (const key of [webKey(own[0]!.plugin!.name), ...own.map((one) => one.key)])
      if (known.has(key)) answers.set(key, known.get(key)!)
    const missing = own.filter(({ key }) => !known.has(key))
    if (missing.length === 0) return
    const state = yield* compute(missing)
    if (state.answers.size > 0) yield* storeReads(storing, [{ block, known: new Map(state.answers) }])
    for (const [key, answer] of state.answers) answers.set(key, answer)
    for (const [key, why] of state.unread) unread.set(key, why)
  })

  let open: Requests = [...new Map(requests.map((one) => [one.key, one])).values()]
  while (open.length > 0) {
    const done = Deferred.makeUnsafe<StateAnswers["unread"]>()
    const others = new Map<StateRequest, typeof done>()
    const claim = Effect.sync(() => {
      for (const one of open)
        if (computing.has(idOf(one))) others.set(one, computing.get(idOf(one))!)
        else computing.set(idOf(one), done)
      return open.filter((one) => !others.has(one))
    })
    yield* Effect.acquireUseRelease(claim, read, (own) => {
      for (const one of own) computing.delete(idOf(one))
      return Deferred.succeed(done, unread)
    })
    for (const [{ key }, other] of others) {
      const why = (yield* Deferred.await(other)).get(key)
      if (why !== undefined) unread.set(key, why)
    }
    // The other read may have been interrupted, or be one that stores nothing.
    open = [...others.keys()].filter(({ key }) => !unread.has(key))
  }
  return { answers, unread }
})

const readAt = (chain: Chain, block: BlockId, requests: Requests) =>
  computeOnce(chain, block, requests, (missing) => chain.functions.run(block, missing))

/** Answers requests with `blocks_ago` by the values that the function has at the earlier block. */
const readEarlier = Effect.fnUntraced(function* (chain: Chain, earlier: BlockId, requests: Requests) {
  const plain = requests.map(({ plugin, data }) => pluginRequest(plugin!, data, 0, null))
  const keys = new Map(plain.map(({ key }, i) => [key, requests[i]!.key]))
  const renamed = <A>(map: ReadonlyMap<string, A>) => new Map(Array.from(map, ([key, a]) => [keys.get(key) ?? key, a]))
  const { answers, unread } = yield* readAt(chain, earlier, plain)
  return { answers: renamed(answers), unread: renamed(unread) }
})

const readAlike = (chain: Chain, block: BlockId, requests: Requests): Reading<StateAnswers> => {
  if (!requests.every(isOwn))
    return computeOnce(chain, block, requests, (missing) =>
      Effect.flatMap(chain.peers.read(block, missing), ({ wait, ...state }) => wait ?? Effect.succeed(state)),
    )
  if (requests[0]!.blocksAgo === 0) return readAt(chain, block, requests)
  return computeOnce(chain, block, requests, (missing) =>
    readAtDistances(chain.nodes, block, missing, (earlier, some) => readEarlier(chain, earlier, some)),
  )
}

/** Answers requests that have a `plugin`, on any network. It may fail with a `PeerWait`. */
export const readFunctions = Effect.fnUntraced(function* (chain: Chain, block: BlockId, requests: Requests) {
  const groups = Map.groupBy(requests, ({ plugin, blocksAgo, network }) => `${plugin!.name} ${blocksAgo} ${network}`)
  // A wait for another network must not interrupt the other functions.
  const results = yield* Effect.forEach(groups.values(), (alike) => Effect.result(readAlike(chain, block, alike)), {
    concurrency: "unbounded",
  })
  return joinStates(yield* Effect.forEach(results, (result) => Effect.fromResult(result)))
})
