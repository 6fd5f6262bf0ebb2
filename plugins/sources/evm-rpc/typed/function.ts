import type { Effect } from "effect"
import type { AbiParameter, AbiParameterToPrimitiveType, Hex, PublicClient } from "viem"
import {
  ExtensionPlugin,
  type ExtensionTools,
  type FromProgram,
  PluginRefused,
  type Problem,
  refuseUnknownOptions,
} from "../../../../core/plugin/index.ts"
import { parseFunction } from "../selectors/reads/signature.ts"
import type { At, ItemOf, Returned } from "./abi.ts"

/** What `run` gets beside its arguments. */
export interface EvmFunctionTools<SecretName extends string = never> extends ExtensionTools<SecretName> {
  /**
   * Reads the chain as it was at `block`, through the network's nodes. `latest`, `finalized` and later numbers all mean
   * that block, and later logs and transactions are not found. Without `fromBlock`, logs are those of the block. A hash
   * that no node knows counts as a failure of the nodes. Sending fails, and CCIP-Read stays a revert. Calls that start
   * together share a request, and count towards `requests_per_second`.
   *
   * A revert throws viem's usual error, but your code never sees the failure of a node, so a `catch` cannot turn an outage
   * into a wrong value. `multicall` works even if the chain has no multicall contract.
   */
  readonly client: PublicClient
  /** As in viem. `timestamp` is in seconds. */
  readonly block: { readonly number: bigint; readonly hash: Hex; readonly timestamp: bigint }
}

type Primitives<All> = {
  readonly [I in keyof All]: All[I] extends AbiParameter ? AbiParameterToPrimitiveType<All[I], "outputs"> : never
}

export type ArgumentsOf<One> = string extends At<One, "name"> ? ReadonlyArray<any> : Primitives<At<One, "inputs">>

/** What `run` returns for a signature. Several results are a list, or an object by their names. */
export type ResultOf<One, All = At<One, "outputs">> =
  string extends At<One, "name">
    ? unknown
    : All extends readonly [infer Only extends AbiParameter]
      ? AbiParameterToPrimitiveType<Only, "outputs">
      : Primitives<All> | Returned<One>

/** The options of `evmFunction`: a Solidity signature, and the code that computes its result. */
export interface EvmFunctionDefinition<Signature extends string, SecretName extends string, Result, R = never> {
  /**
   * The function's signature, such as `function worth(address token) returns (uint256)`. It names the plugin, and types
   * `run`. After a change of its types or of the names of its results, stored values are no longer used.
   */
  readonly signature: Signature
  /**
   * References such as `env:PRICE_KEY`. `run` gets their values under the same names. A new monitor is refused if one
   * is missing. They are masked in what `run` throws or returns, but not in your own log lines.
   */
  readonly secrets?: Readonly<Record<SecretName, string>>
  /**
   * Computes the result. It gets the arguments as viem decodes them. It does not run, and the read is null, if an
   * argument names a field that the event lacks. An integer in its result must be a `bigint` or a safe whole number
   * that fits its type. Returning null is a failure, so if there may be no value, add a `bool` result that says so.
   *
   * It can run more than once for an event, so it must have no side effects. It is skipped for an event that the rest of the
   * predicate rules out, unless the monitor has an `edge` gate, or an `absence` gate with `opens`. After an event has become
   * a dead letter, later ones get only one attempt each, until the function works again.
   */
  readonly run: (
    args: ArgumentsOf<ItemOf<Signature>>,
    tools: EvmFunctionTools<SecretName>,
  ) => Result | PromiseLike<Result> | Effect.Effect<Result, unknown, R>
}

/** The plugin that `evmFunction` returns. A monitor uses it in its `reads`. */
export interface EvmFunction<Signature extends string = string, R = never> extends ExtensionPlugin<unknown, R> {
  readonly signature: Signature
}

/**
 * Defines a plugin that computes a value in TypeScript, which monitors use in `reads` as if it were a contract's
 * function. List it in the option `plugins`, or make it the default export of a file in the plugins directory.
 *
 * In a typed monitor, pass the plugin itself, because its name tells TypeScript nothing about the type of the result. If the
 * read is `optional`, a failure of the function makes its value null, and the monitor shows a warning.
 *
 * @example
 * ```ts
 * import { erc20Abi } from "viem"
 * import { evmFunction } from "blockwatcher/plugins/evm-rpc"
 *
 * export default evmFunction({
 *   signature: "function percentOfSupply(address token, uint256 amount) returns (uint256)",
 *   run: async ([token, amount], { client }) => {
 *     const supply = await client.readContract({ address: token, abi: erc20Abi, functionName: "totalSupply" })
 *     return supply === 0n ? 100n : (100n * amount) / supply
 *   },
 * })
 * ```
 */
export const evmFunction = <
  const Signature extends string,
  SecretName extends string = never,
  // Without it, the compiler would widen a returned tuple before it knows the signature.
  const Result extends ResultOf<ItemOf<Signature>> = ResultOf<ItemOf<Signature>>,
  R = never,
>(
  definition: EvmFunctionDefinition<Signature, SecretName, Result, R>,
): EvmFunction<Signature, FromProgram<R>> => {
  refuseUnknownOptions("evmFunction", definition, { signature: true, secrets: true, run: true })
  const { signature, secrets, run } = definition
  const problems: Array<Problem> = []
  const parsed = parseFunction("signature", typeof signature === "string" ? signature : "", problems)
  if (parsed === null) throw new PluginRefused({ reason: `evmFunction: signature: ${problems[0]!.message}` })
  if (typeof run !== "function") throw new PluginRefused({ reason: "evmFunction: run: expected a function" })
  const plugin = ExtensionPlugin.make({ name: parsed.name, extends: "evm-rpc", signature, secrets, content: run })
  return { ...plugin, signature }
}
