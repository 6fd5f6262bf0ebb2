import { Effect, Layer, Redacted, Result } from "effect"
import type { Hex, PublicClient } from "viem"
import { encodeAbiParameters } from "viem/utils"
import { callExtension, Egress, Secrets } from "../../../../core/plugin/index.ts"
import { encodeResult } from "../reading/functions/result.ts"
import { LIMITS, OWN_TIME_MS } from "../reading/functions/runner.ts"
import { functionOf } from "../selectors/reads/plugin.ts"
import { parametersDecoder } from "../wire/decode.ts"
import type { ItemOf } from "./abi.ts"
import type { ArgumentsOf, EvmFunction, EvmFunctionTools, ResultOf } from "./function.ts"

/** What a function gets in a test. It fails if it needs a method, a request or a secret that is not here. */
export interface TestTools {
  /** The methods that it calls, or a whole viem client. */
  readonly client?: { readonly [Method in keyof PublicClient]?: ((parameters: any) => unknown) | PublicClient[Method] }
  readonly block?: Partial<EvmFunctionTools["block"]>
  readonly fetch?: (request: Request) => Response | Promise<Response>
  /** The values, by the names in the plugin's `secrets`. */
  readonly secrets?: Readonly<Record<string, string>>
  /** The services of the program that it uses. */
  readonly environment?: Layer.Layer<never, unknown>
}

const BLOCK = { number: 1000n, hash: `0x${"11".repeat(32)}` as Hex, timestamp: 1_700_000_000n }

const missing = (what: string): never => {
  throw new Error(`the test gives no ${what}; add it to the third argument of testFunction`)
}

/**
 * Runs an `evmFunction` once in a test, without a node or the web. The third argument stands in for both. Rejects if
 * the function throws, hangs or returns another type than it declares.
 *
 * @example
 * ```ts
 * import assert from "node:assert/strict"
 * import { type EvmFunction, testFunction } from "blockwatcher/plugins/evm-rpc"
 *
 * declare const plugin: EvmFunction<"function percentOfSupply(address token, uint256 amount) returns (uint256)">
 * const USDC = "0xA0b86991c6218b36c1d19D4a2e9Eb0cE3606eB48"
 *
 * const client = { readContract: async () => 1000n }
 * assert.equal(await testFunction(plugin, [USDC, 50n], { client }), 5n)
 * ```
 */
export const testFunction = async <Signature extends string>(
  plugin: EvmFunction<Signature, unknown>,
  args: ArgumentsOf<ItemOf<Signature>>,
  { client = {}, block, fetch = () => missing("fetch"), secrets = {}, environment = Layer.empty }: TestTools = {},
): Promise<ResultOf<ItemOf<Signature>>> => {
  const parsed = functionOf(plugin as EvmFunction<Signature>)
  if (typeof parsed === "string") throw new TypeError(parsed)
  const { name, abi, outputs, run } = parsed
  // As in a monitor, addresses arrive checksummed and small integers as numbers.
  const decoded = abi.length === 0 ? [] : parametersDecoder(abi)(encodeAbiParameters(abi, args as Array<unknown>))
  const values = new Map(
    Object.entries(plugin.secrets).map(([key, reference]) => [reference, secrets[key] ?? missing(`secrets.${key}`)]),
  )
  const given = {
    client: new Proxy(client, {
      get: (methods, key) => (key in methods ? Reflect.get(methods, key) : () => missing(`client.${String(key)}`)),
    }),
    block: { ...BLOCK, ...block },
    fetch: async (input: string | URL | Request, init?: RequestInit) => fetch(new Request(input, init)),
  }
  const limits = { ...LIMITS, timeoutMs: OWN_TIME_MS }
  const { value } = await callExtension(parsed.extension, limits, (tools) => run(decoded, { ...tools, ...given })).pipe(
    Effect.provideService(Egress, { request: () => missing("fetch"), openSocket: () => missing("socket") }),
    Effect.provideService(Secrets, { resolve: (reference) => Effect.succeed(Redacted.make(values.get(reference)!)) }),
    Effect.provide(environment),
    Effect.runPromise,
  )
  const answer = encodeResult(outputs, value)
  if (Result.isFailure(answer)) throw new TypeError(`function "${name}" failed: ${answer.failure}`)
  return value as ResultOf<ItemOf<Signature>>
}
