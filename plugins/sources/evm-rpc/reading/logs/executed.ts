/*
 * Makes sure that a node has executed the blocks whose logs it is asked for, on a chain that executes its blocks after it has
 * accepted them. Until then, the node serves a block's header by number and answers `[]` for its logs. But its head is the last
 * block that it has executed, so the head is asked for first, and in the same request: one URL may lead to several machines.
 */
import { Effect } from "effect"
import type { Answer, Call, Unread } from "../../rpc/client.ts"
import type { RpcFailure } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import { readQuantity } from "../../wire/values.ts"
import { HEAD } from "../state/calls.ts"

/** The waits for a block's execution, in ms. */
const WAITS = [50, 100, 200, 400, 800, 1600]

export const notExecuted = (node: RpcNode, block: number): RpcFailure =>
  node.client.failure(
    "missing",
    `the node has not executed block ${block} yet, so it has no logs of it; if this lasts, add another node to urls`,
  )

/**
 * Sends calls for logs up to the block `last`, and repeats them for a few seconds until the node has executed that block.
 * On other chains, it only sends them.
 */
export const batchOnceExecuted = Effect.fnUntraced(function* (
  node: RpcNode,
  calls: ReadonlyArray<Call>,
  last: number,
): Effect.fn.Return<ReadonlyArray<Answer>, RpcFailure> {
  const { client } = node
  if (!node.execution.isLater) return yield* client.batch(calls)
  for (let attempt = 0; ; attempt++) {
    const [head, ...answers] = yield* client.batch([HEAD, ...calls])
    const executed = yield* Effect.fromResult(head!)
    if ((yield* client.read(() => readQuantity(executed, "the block number"))) >= last) return answers
    if (attempt === WAITS.length) return yield* notExecuted(node, last)
    yield* Effect.sleep(WAITS[attempt]!)
  }
})

/**
 * Sends calls for logs up to the block `last` ahead of time, and returns the effect that gives their answers. On a
 * chain that executes blocks later, it first waits for that block's execution.
 */
export const askOnceExecuted = (node: RpcNode, calls: ReadonlyArray<Call>, last: number): Effect.Effect<Unread> =>
  node.execution.isLater
    ? Effect.map(Effect.result(batchOnceExecuted(node, calls, last)), Effect.fromResult)
    : node.client.ask(calls)

/**
 * Sends one call about the block `last`. On a chain that executes blocks later, it repeats the call for a few seconds
 * until the node has executed that block.
 */
export const callOnceExecuted = (node: RpcNode, call: Call, last: number): Effect.Effect<unknown, RpcFailure> =>
  node.execution.isLater
    ? Effect.flatMap(batchOnceExecuted(node, [call], last), ([answer]) => Effect.fromResult(answer!))
    : node.client.call(call)
