/*
 * Chooses the node for each request, and fails over to the others.
 *
 *   state of a node            it is asked                      until
 *   healthy                    first                            it fails, lags or gives a bad answer
 *   deprioritised (`benched`)  after the healthy ones           it answers again; if it lagged, until it has caught up
 *   forked                     in votes, or if all are forked   the source clears that with `setForked`
 *   on the wrong chain         only which chain it serves       it serves the right one
 *
 * Invariants:
 * - A node's chain is checked before its first use, after it was unreachable, and before an answer counts in which its head
 *   has jumped. A source must also call `confirmChain` before it retracts anything.
 * - If all nodes serve another chain, the source is refused, unless one has served the right chain before.
 * - `use` asks each node at most once, and none during its `Retry-After`. Retries are up to the caller.
 * - Probes for recovery run in the background, so no request waits for them.
 */
import { Clock, Context, Effect, Metric, Option, Result, type Scope } from "effect"
import { makeTrouble, type SourceError, SourceRefused } from "../../../core/plugin/index.ts"
import type { RpcClient } from "./client.ts"
import { RpcFailure, unavailable } from "./errors.ts"
import type { Health } from "./health.ts"
import { SpareMeter } from "./rate-limit.ts"
import { afterFailure, afterSuccess, healthy, inOrderOfHealth, isNodeFault, NodeTrouble } from "./health.ts"

/**
 * How long a request may try nodes before that is reported. It is longer than one timeout, so that a single hanging
 * node does not give the network an error.
 */
const SLOW_FAILOVER_MS = 45_000

/**
 * A listener that is called with the failures so far if a request is still trying nodes after `SLOW_FAILOVER_MS`, and
 * with null once one answers. The request itself fails only after a timeout for each node, which can take minutes.
 */
export const OnSlowFailover = Context.Reference<(reason: string | null) => Effect.Effect<void>>(
  "blockwatcher/json-rpc/OnSlowFailover",
  { defaultValue: () => () => Effect.void },
)

/** A node with what was learned about it. */
export interface RpcNode<Id = string | number> {
  readonly client: RpcClient
  readonly trouble: NodeTrouble
  health: Health
  /** The node has no blocks before this one. */
  lowest: number
  /** The chain that it serves; null until it was asked. */
  chainId: Id | null
  /** The head that it last reported; -1 before the first. */
  head: number
  /** Deprioritised for lagging. It is preferred again once it has caught up. */
  isLagging: boolean
  /** On another fork than the nodes that are followed: it only takes part in votes. */
  isForked: boolean
}

/** Whether a node can take over from another one. */
export const isUsable = ({ health, isForked }: RpcNode): boolean => !health.benched && !isForked

/** Forgets what a reorg after `block` may have made untrue. The node's limits and health stay. */
export const forgetFork = (node: RpcNode, block: number): void => {
  // A deprioritised node is checked by its next probe.
  if (!node.health.benched) node.chainId = null
  if (node.lowest > block) node.lowest = 0
  node.head = Math.min(node.head, block)
}

/** How to tell which chain a node serves, and how far. */
export interface ChainCheck<Id = string | number> {
  /** What `identify` must return, such as a chain id or the hash of the first block. */
  readonly id: Id
  readonly identify: (client: RpcClient) => Effect.Effect<Id, RpcFailure>
  /** Says that a node serves another chain, and what to correct. By default that is the config key `chain`. */
  mismatch?(served: Id): string
  /** The node's newest block. It is asked of a node that was deprioritised for lagging. */
  readonly head: (client: RpcClient) => Effect.Effect<number, RpcFailure>
  /** A node that lags by at most this many blocks has caught up; 1 by default. */
  readonly caughtUpBlocks?: number
}

/** Preferences for the order in which a network's nodes are asked. */
export interface Choice<Node = RpcNode> {
  /** Nodes to ask last, for example because their answer is being checked. */
  readonly avoid?: ReadonlySet<Node>
  /** The lowest block that is asked for. */
  readonly from?: number
  /** Healthy nodes to ask first, for example because they support a method. */
  readonly prefer?: (node: Node) => boolean
}

/** The nodes of a network, tried in order of health. */
export interface Nodes<Node = RpcNode> {
  readonly list: ReadonlyArray<Node>
  /** Runs `ask` on one node after the other until one succeeds; fails with all reasons, if none does. */
  readonly use: <A>(
    ask: (node: Node) => Effect.Effect<A, RpcFailure>,
    choice?: Choice<Node>,
  ) => Effect.Effect<A, RpcFailure | SourceRefused>
  /** Runs `ask` on this node. */
  readonly on: <A>(node: Node, ask: (node: Node) => Effect.Effect<A, RpcFailure>) => Effect.Effect<A, RpcFailure>
  /**
   * Runs `ask` on one node for a vote. A deprioritised node stays deprioritised if it answers, and fails at once if it
   * is known to be down.
   */
  readonly consult: Nodes<Node>["on"]
  /** Fails unless the node still serves the chain. A URL that comes to serve another one looks like a reorg. */
  readonly confirmChain: (node: Node) => Effect.Effect<void, RpcFailure>
  /** Gives up waiting for a node, which then counts as unreachable. */
  readonly timedOut: (node: Node) => Effect.Effect<never, RpcFailure>
  readonly setForked: (node: Node, isForked: boolean) => Effect.Effect<void>
  /** Deprioritises a node for a bad answer. A lagging node stays deprioritised until it has caught up. */
  readonly bench: (node: Node, reason: string, isLagging?: boolean) => Effect.Effect<void>
  /** The node that `use` would ask first. */
  readonly preferred: Effect.Effect<Node>
  /** The healthy nodes that are known to serve the chain from `choice.from` on, in the order of `use`. */
  readonly ready: (choice: Choice<Node>) => ReadonlyArray<Node>
  /** Checks the chain ids again. Succeeds as soon as one node serves the right chain. */
  readonly verify: Effect.Effect<void, SourceError>
}

const PROBE_TIMEOUT = "5 seconds"

/** A head has jumped if it moves by this many blocks more than twice its usual step. */
const JUMP_BLOCKS = 16

const heads = Metric.gauge("blockwatcher_rpc_node_head", { description: "The newest block that a node reported" })

const timesBenched = Metric.counter("blockwatcher_rpc_nodes_left_aside_total", {
  description: "Times that a node was passed over because it stalled, lagged or contradicted other nodes",
  incremental: true,
})

const forked = Metric.gauge("blockwatcher_rpc_node_forked", {
  description: "1 while a node is on another fork than the nodes that are followed, else 0",
})

const setForked: Nodes["setForked"] = (node, isForked) => {
  node.isForked = isForked
  return Metric.update(Metric.withAttributes(forked, { node: node.client.label }), Number(isForked))
}

/** Records the head that a node reported. */
export const noteHead = (node: RpcNode, head: number): Effect.Effect<void> => {
  node.head = head
  return Metric.update(Metric.withAttributes(heads, { node: node.client.label }), head)
}

/** Moves the wanted nodes to the front. */
const first = <Node>(nodes: ReadonlyArray<Node>, wanted: (node: Node) => boolean): ReadonlyArray<Node> => [
  ...nodes.filter(wanted),
  ...nodes.filter((node) => !wanted(node)),
]
/**
 * Returns a node's health after it has served the wrong chain. It is probed at least every 8 s, because its operator
 * may switch it back.
 */
const afterWrongChain = (health: Health, now: number): Health =>
  afterFailure({ ...health, failures: Math.min(health.failures, 3) }, now)

/** Makes the nodes of a chain; probes of deprioritised ones run in the scope. `extend` adds what a source learns of a node. */
export const makeNodes = Effect.fnUntraced(function* <Id extends string | number, Node extends RpcNode<Id>>(
  clients: ReadonlyArray<RpcClient>,
  chain: ChainCheck<Id>,
  extend: (node: RpcNode<Id>) => Node,
): Effect.fn.Return<Nodes<Node>, never, Scope.Scope> {
  const { id: chainId, caughtUpBlocks = 1 } = chain
  const scope = yield* Effect.scope
  const troubles = yield* Effect.forEach(clients, ({ label }) => makeTrouble({ node: label }))
  const list = clients.map((client, i) =>
    extend({
      client,
      trouble: new NodeTrouble(troubles[i]!),
      health: healthy,
      lowest: 0,
      chainId: null,
      head: -1,
      isLagging: false,
      isForked: false,
    }),
  )
  const probing = new Set<Node>()
  /** The largest recent step of each node's head, in blocks. */
  const steps = new Map<Node, number>()
  /** Whether any node has served the right chain. */
  let isServed = false

  const mismatchOf = (node: Node): string =>
    chain.mismatch?.(node.chainId!) ??
    `the node serves ${node.chainId}, but chain is ${chainId}; correct chain or the URL`

  const wrongChain = (node: Node): RpcFailure => node.client.failure("wrong-chain", mismatchOf(node))

  const askChain = Effect.fnUntraced(function* (node: Node) {
    const before = node.chainId
    node.chainId = yield* chain.identify(node.client)
    if (node.chainId === chainId) {
      isServed = true
      return
    }
    node.health = afterWrongChain(node.health, yield* Clock.currentTimeMillis)
    node.trouble.servesOtherChain(mismatchOf(node))
    if (before !== node.chainId) yield* Effect.logError(`not using a node: ${wrongChain(node).reason}`)
  })

  const recordFailure = Effect.fnUntraced(function* (node: Node, failure: RpcFailure) {
    // A node that refuses old blocks to spare work may serve the network well.
    if (failure.kind === "refused" && (yield* SpareMeter) !== null) return
    node.trouble.answered(failure)
    if (failure.lowest !== undefined) node.lowest = Math.max(node.lowest, failure.lowest)
    if (!isNodeFault(failure.kind)) return
    if (failure.kind === "unreachable") node.chainId = null // another node may answer there next time
    const now = yield* Clock.currentTimeMillis
    node.health = afterFailure(node.health, now, failure.retryAfterMs)
    if (list.length > 1) yield* Effect.logDebug(`benching a node: ${failure.reason}`)
  })

  const checkChain = Effect.fnUntraced(function* (node: Node) {
    yield* askChain(node)
    if (node.chainId !== chainId) return yield* wrongChain(node)
  })

  /** Discards a head that has jumped, unless the node still serves the chain. */
  const checkHead = Effect.fnUntraced(function* (node: Node, before: number) {
    const step = Math.abs(node.head - before)
    const usual = steps.get(node) ?? 0
    if (step > JUMP_BLOCKS + 2 * usual) yield* Effect.tapError(checkChain(node), () => noteHead(node, before))
    steps.set(node, Math.max(step, 0.9 * usual))
  })

  /** Whether the nodes have served the chain, and none does now. Each request then asks them again. */
  const areAllAstray = () => isServed && list.every(isWrong)

  const on: Nodes<Node>["on"] = Effect.fnUntraced(function* (node, ask) {
    const asked = Effect.gen(function* () {
      if (node.chainId === null || areAllAstray()) yield* checkChain(node)
      if (node.chainId !== chainId) return yield* wrongChain(node)
      const { head } = node
      const answer = yield* ask(node)
      if (head >= 0 && node.head !== head) yield* checkHead(node, head)
      return answer
    })
    const { benchedUntil } = node.health
    yield* Effect.annotateCurrentSpan("blockwatcher.rpc.node", node.client.label)
    const result = yield* Effect.result(asked)
    if (Result.isFailure(result)) {
      yield* recordFailure(node, result.failure)
      return yield* result.failure
    }
    node.trouble.answered(null)
    // An answer to a request sent before the node was deprioritised does not end the benching.
    const isOlder = node.health.benchedUntil > benchedUntil
    if (!node.isLagging && !isOlder) node.health = afterSuccess(node.health)
    return result.success
  })

  const isBack = Effect.fnUntraced(function* (node: Node) {
    yield* askChain(node)
    if (isWrong(node)) return false
    if (!node.isLagging) return true
    yield* noteHead(node, yield* chain.head(node.client))
    const others = list.filter((other) => other !== node && isUsable(other))
    if (others.some(({ head }) => node.head < head - caughtUpBlocks)) return false
    node.isLagging = false
    node.trouble.lags(false)
    return true
  })

  /** Checks in the background whether a node has recovered, so that no request waits for one that is down. */
  const probe = Effect.fnUntraced(function* (node: Node) {
    const result = yield* Effect.result(Effect.timeoutOption(isBack(node), PROBE_TIMEOUT))
    if (Result.isFailure(result)) node.trouble.answered(result.failure)
    else if (Option.isSome(result.success) && !isWrong(node)) node.trouble.answered(null)
    const back = Result.isSuccess(result) && Option.getOrElse(result.success, () => false)
    const now = yield* Clock.currentTimeMillis
    if (back) node.health = { ...node.health, benched: false }
    else node.health = (isWrong(node) ? afterWrongChain : afterFailure)(node.health, now)
  })

  const startProbes = Effect.gen(function* () {
    if (list.length === 1) return
    const now = yield* Clock.currentTimeMillis
    for (const node of list) {
      if (!node.health.benched || node.health.benchedUntil > now || probing.has(node)) continue
      probing.add(node)
      yield* probe(node).pipe(Effect.ensuring(Effect.sync(() => probing.delete(node))), Effect.forkIn(scope))
    }
  })

  const isWrong = (node: Node) => node.chainId !== null && node.chainId !== chainId

  const order = (choice: Choice<Node>): ReadonlyArray<Node> => {
    const { avoid, from, prefer } = choice
    const serving = areAllAstray() ? list : list.filter((node) => !isWrong(node))
    const followed = serving.filter(({ isForked }) => !isForked)
    const healthiest = inOrderOfHealth(followed.length > 0 ? followed : serving)
    const usable = prefer === undefined ? healthiest : first(healthiest, (node) => prefer(node) && !node.health.benched)
    // A node that lacked old blocks is still asked, last: it may have synced them, or its URL may lead to several
    // machines.
    const ordered = from === undefined ? usable : first(usable, ({ lowest }) => lowest <= from)
    return avoid === undefined ? ordered : first(ordered, (node) => !avoid.has(node))
  }

  const refusal = (wrong: ReadonlyArray<Node>) =>
    new SourceRefused({ reason: wrong.map((node) => wrongChain(node).reason).join("; ") })

  /** A failure while the node's `Retry-After` lasts; otherwise null. */
  const mustWait = (node: Node, now: number): RpcFailure | null => {
    const retryAfterMs = node.health.notBefore - now
    if (retryAfterMs <= 0) return null
    const reason = `${node.client.label}: its Retry-After ends in ${Math.ceil(retryAfterMs / 1000)} s`
    return new RpcFailure({ kind: "quota", reason, retryAfterMs })
  }

  const use: Nodes<Node>["use"] = Effect.fnUntraced(function* (ask, choice = {}) {
    yield* startProbes
    const failures: Array<RpcFailure> = []
    const astray: Array<RpcFailure> = []
    let began: number | undefined
    for (const node of order(choice)) {
      const now = yield* Clock.currentTimeMillis
      const isSlow = now - (began ??= now) >= SLOW_FAILOVER_MS && failures.length > 0
      if (isSlow) yield* (yield* OnSlowFailover)(failures.map(({ reason }) => reason).join("; "))
      const waiting = mustWait(node, now)
      if (waiting !== null) {
        failures.push(waiting)
        continue
      }
      const result = yield* Effect.result(on(node, ask))
      if (Result.isSuccess(result)) {
        if (isSlow) yield* (yield* OnSlowFailover)(null)
        return result.success
      }
      ;(result.failure.kind === "wrong-chain" ? astray : failures).push(result.failure)
    }
    const wrong = list.filter(isWrong)
    if (wrong.length > 0 && !isServed) return yield* refusal(wrong)
    if (failures.length === 0) failures.push(...astray)
    return yield* new RpcFailure({
      kind: failures[0]!.kind,
      reason: failures.map(({ reason }) => reason).join("; "),
      retryAfterMs: Math.min(...failures.map(({ retryAfterMs }) => retryAfterMs ?? 0)),
    })
  })

  const consult: Nodes<Node>["consult"] = Effect.fnUntraced(function* (node, ask) {
    if (!node.health.benched) return yield* on(node, ask)
    if (node.chainId !== chainId) return yield* node.client.failure("unreachable", "the node is not back yet")
    return yield* mustWait(node, yield* Clock.currentTimeMillis) ?? ask(node)
  })

  const confirmChain: Nodes<Node>["confirmChain"] = (node) =>
    Effect.tapError(checkChain(node), (failure) => recordFailure(node, failure))

  const timedOut: Nodes<Node>["timedOut"] = Effect.fnUntraced(function* (node) {
    const failure = node.client.failure("unreachable", "the node answers much later than the others")
    yield* recordFailure(node, failure)
    return yield* failure
  })

  const bench: Nodes<Node>["bench"] = Effect.fnUntraced(function* (node, reason, isLagging = false) {
    node.isLagging ||= isLagging
    if (isLagging) node.trouble.lags(true)
    const now = yield* Clock.currentTimeMillis
    node.health = afterFailure(node.health, now)
    yield* Metric.update(Metric.withAttributes(timesBenched, { node: node.client.label }), 1)
    yield* Effect.logWarning(`benching ${node.client.label} for a while: ${reason}`)
  })

  const verify = Effect.gen(function* () {
    isServed = false
    for (const node of list) node.chainId = null
    yield* use(() => Effect.void)
    for (const node of list)
      if (node.chainId === null) yield* Effect.forkIn(Effect.ignore(on(node, () => Effect.void)), scope)
  }).pipe(Effect.catchTag("RpcFailure", unavailable))

  const preferred = Effect.sync(() => order({})[0] ?? list[0]!)

  const ready: Nodes<Node>["ready"] = (choice) =>
    order(choice).filter(
      ({ chainId: served, health, lowest }) =>
        served === chainId && !health.benched && lowest <= (choice.from ?? lowest),
    )

  return { list, use, on, consult, confirmChain, timedOut, setForked, bench, preferred, ready, verify }
})
