/* Calls the functions with which a user reads one node, and checks what they return. */
import { Effect, Schema } from "effect"
import { effectOf, thrownText, type Fields, type HookResult, runEffect } from "../../../../core/plugin/index.ts"
import { type RpcClient, RpcFailure } from "../../json-rpc/index.ts"

/** Sends one JSON-RPC call to the chosen node, and returns its result. */
export type CallNode = (method: string, ...params: ReadonlyArray<unknown>) => Promise<any>

/**
 * A block as the `block` function of a `BlocksPlugin` returns it. Its `hash` and `parent` let the runtime detect
 * reorgs.
 */
export interface Block {
  /** The block's number as the node gave it, so that another block than the one asked for is noticed. */
  readonly number: number
  readonly hash: string
  /** The hash of the block before it. */
  readonly parent: string
  /** The block's time, in ms since 1970. It is never less than its parent's. */
  readonly time: number
  /**
   * All of its events, in the same order from every node. Only a wrong address in them makes the kit ask the next node.
   */
  readonly events: ReadonlyArray<Fields>
}

/** The functions with which a plugin reads its chain from a node. If one of them fails, the next node is asked. */
export interface WrittenReads<R1 = never, R2 = R1, R3 = R1> {
  /** The chain that the node serves. It must equal the config key `chain`. */
  readonly identify: (call: CallNode) => HookResult<string | number, unknown, R1>
  /** The number of the node's newest block. */
  readonly latest: (call: CallNode) => HookResult<number, unknown, R2>
  /** Reads one block. If it throws, the next node is asked, and the block is never skipped. */
  readonly block: (call: CallNode, number: number) => HookResult<Block, unknown, R3>
}

export const ChainId = Schema.Union([Schema.NonEmptyString, Schema.Int])

const ask = <A>(client: RpcClient, hook: string, schema: Schema.Decoder<A>, read: (call: CallNode) => unknown) =>
  effectOf(hook, () => read((method, ...params) => runEffect(client.call({ method, params })))).pipe(
    Effect.tap((result) => Schema.decodeUnknownEffect(schema)(result)),
    Effect.mapError((error) =>
      error instanceof RpcFailure
        ? error
        : client.failure("malformed", `the plugin's ${hook} gave no usable result: ${thrownText(error)}`),
    ),
  )

export interface Reads {
  readonly identify: (client: RpcClient) => Effect.Effect<string, RpcFailure>
  readonly latest: (client: RpcClient) => Effect.Effect<number, RpcFailure>
  readonly block: (client: RpcClient, number: number) => Effect.Effect<Block, RpcFailure>
}

/**
 * Wraps a plugin's reads so that their results are checked.
 * @param event what routing needs of an event. One that lacked it would silently match no monitor.
 */
export const checkedReads = (written: WrittenReads<unknown>, event: Schema.Decoder<unknown>): Reads => {
  const Block = Schema.Struct({
    number: Schema.Int,
    hash: Schema.NonEmptyString,
    parent: Schema.String,
    time: Schema.Number.check(Schema.isInt({ expected: "whole milliseconds since 1970" })),
    events: Schema.Array(event),
  })
  return {
    identify: (client) =>
      Effect.map(
        ask(client, "identify", ChainId, (call) => written.identify(call)),
        String,
      ),
    latest: (client) => ask(client, "latest", Schema.Int, (call) => written.latest(call)),
    block: Effect.fnUntraced(function* (client, number) {
      const block: Block = yield* ask(client, "block", Block, (call) => written.block(call, number))
      if (block.number === number) return block
      return yield* client.failure("malformed", `it sent block ${block.number} in place of block ${number}`)
    }),
  }
}
