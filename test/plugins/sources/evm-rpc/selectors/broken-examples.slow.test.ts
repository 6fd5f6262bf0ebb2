/** Breaks one thing at a time in each EVM example of docs/reference/{selectors,state}.md and examples/monitors, on a real node with the contracts that they name. */
import { assert, it } from "@effect/vitest"
import { Effect, Result } from "effect"
import { type Address, encodeFunctionData, type Hex, pad, parseAbi } from "viem"
import { parse } from "yaml"
import evmRpc from "../../../../../plugins/sources/evm-rpc/index.ts"
import { ACCOUNT, anvil } from "../../../../support/anvil.ts"
import { codeBlocks } from "../../../../support/code-blocks.ts"
import { WALLET } from "../../../../support/constants.ts"
import { waitForCheckpoint } from "../../../../support/network.ts"
import { resourcesOf, startRuntime } from "../../../../support/runtime.ts"
import { StandardContracts } from "../../../../support/standard-contracts.ts"
import { waitFor } from "../../../../support/wait.ts"
import manual from "../../../../support/contracts/Manual.json" with { type: "json" }
import standard from "../../../../support/contracts/Standard.json" with { type: "json" }
import state from "../../../../support/contracts/State.json" with { type: "json" }
import { quick } from "../driver.ts"

const of = (digit: number): Address => `0x${`${digit}`.repeat(40)}`
const TOKEN = "0xA0b86991c6218b36c1d19D4a2e9Eb0cE3606eB48"
const FACTORY = "0x1F98431c8aD98523631AE4a59f267346ea31F984"
const OWNED: Address = `0x${"12".repeat(20)}`
const SAFE: Address = `0x${"13".repeat(20)}`
const NOWHERE = of(9)

const CONTRACTS = [
  [TOKEN, manual.Token],
  [of(3), standard.Token],
  [FACTORY, manual.PoolFactory],
  [of(8), manual.Bridge],
  [OWNED, standard.EchoingOwnable],
  ...[1, 2].map((digit) => [of(digit), state.Vault] as const),
  ...[4, 5, 6, 7].map((digit) => [of(digit), state.Market] as const),
] as const

const abi = parseAbi([
  "function transfer(address, uint256)",
  "function approve(address, uint256)",
  "function createAndSwap()",
  "function deposit(address, uint256)",
  "function transferOwnership(address)",
  "function setAssets(uint256)",
  "function withdraw(uint256)",
  "function set(int256, uint112, uint112)",
])

const SET_RESERVES = { to: of(5), data: encodeFunctionData({ abi, functionName: "set", args: [1n, 1n, 1n] }) }

const TRAFFIC = (
  [
    [TOKEN, "transfer", [WALLET, 5n]],
    [TOKEN, "approve", [WALLET, 5n]],
    [FACTORY, "createAndSwap", []],
    [of(8), "deposit", [TOKEN, 5n]],
    [of(1), "setAssets", [100n]],
    [of(1), "withdraw", [60n]],
    [OWNED, "transferOwnership", [WALLET]],
  ] as const
).map(([to, functionName, args]) => ({ to, data: encodeFunctionData({ abi, functionName, args }) }))

interface Example {
  readonly selector: any
  readonly predicate?: string
}

/** The blocks that show a selector or a monitor. Those that show an event have a `block`. */
const examples = codeBlocks("json", "yaml")
  .filter(({ place }) => /^(docs\/reference\/(selectors|state)\.md|examples\/monitors\/)/.test(place))
  .map(({ place, code }) => ({ place, json: parse(code) }))
  .filter(({ json }) => json.block === undefined)
  .filter(({ json }) => (json.selector ?? json).kind !== undefined && json.network !== "mainnet-pool")
  .map(({ place, json }) => {
    const { selector = json, predicate } = json
    // The test's chain is shorter.
    if (selector.address?.factory !== undefined) selector.address.factory.start = 1
    return { place, selector, ...(predicate && { predicate }) }
  })

/** Each text in a selector with its path, and a function that replaces it. */
function* textsOf(
  value: any,
  path = "",
  put = (inner: unknown) => inner,
): Generator<[string, string, (text: string) => unknown]> {
  if (typeof value === "string") yield [path, value, put]
  else if (typeof value === "object")
    for (const [key, inner] of Object.entries(value))
      yield* textsOf(inner, `${path}.${key}`, (changed) =>
        put(Object.assign(structuredClone(value), { [key]: changed })),
      )
}

const MISTAKES = {
  address: (text: string) => text.replace(/^0x\w{40}$/, NOWHERE),
  checksum: (text: string) =>
    text.replace(/^(0x\w*[A-F]\w*)(\w)$/, (_, rest, last) => rest + (last === "1" ? "2" : "1")),
  name: (text: string) => text.replace(/^(event|function) (\w+)\w\(/, "$1 $2("),
  type: (text: string) =>
    text
      .replace(/^((?:event|function) \w+\([^)]*?)(?:uint256|int24)/, "$1uint64")
      .replace(/^(function withdrawn\()address/, "$1uint160")
      .replace(/^(function \w+\(\).*returns \()\w+/, "$1string"),
  indexed: (text: string) => text.replace(/(.*) indexed/, "$1"),
}

/** The cases of "What the chain cannot reveal" in docs/reference/metrics.md. */
const cannotBeRevealed = ({ selector }: Example, mistake: string, path: string): boolean => {
  if (mistake === "chain") return selector.address === undefined && !JSON.stringify(selector).includes('"function"')
  if (mistake === "address") return /^\.(from|to|args)\b|\.(balance|storage|(args|trusted)\.\d+)$/.test(path)
  // This one hides nothing: every change then counts as unannounced.
  if (path.endsWith(".announced_by")) return true
  const hasNoCode = selector.address === undefined || selector.address.factory !== undefined
  const delegates = selector.address === SAFE
  return (mistake === "name" || mistake === "type") && path.startsWith(".event") && (hasNoCode || delegates)
}

const broken = examples.flatMap(({ place, ...example }) => [
  { ...example, network: "empty", name: `${place} chain`, isSilent: cannotBeRevealed(example, "chain", "") },
  ...[...textsOf(example.selector)].flatMap(([path, text, put]) =>
    Object.entries(MISTAKES)
      .filter(([, make]) => make(text) !== text)
      .map(([mistake, make]) => ({
        ...example,
        selector: put(make(text)),
        network: "full",
        name: `${place} ${mistake} in ${path}`,
        isSilent: cannotBeRevealed(example, mistake, path),
      })),
  ),
])

const WAITS_FOR_AGO = /^no stored sample is old enough[^;]*; wait for that long$/

const isWait = (error: string) => error.startsWith("wait") && !error.includes(";")

it.live(
  "each mistake in an example of a selector in the manual is refused or shown, unless the chain cannot reveal it",
  () =>
    Effect.gen(function* () {
      const [full, empty] = [yield* anvil(), yield* anvil(["--chain-id", "7"])]
      for (const [address, { bytecode }] of CONTRACTS) {
        const { data } = yield* Effect.promise(() => full.client.call({ account: WALLET, data: bytecode as Hex }))
        yield* Effect.promise(() => full.client.setCode({ address, bytecode: data! }))
      }
      // An example divides by the pair's reserves, so it needs them from the first block on.
      yield* Effect.promise(() => full.send([SET_RESERVES]))
      yield* Effect.promise(() => new StandardContracts(full).safeAt(SAFE))
      yield* Effect.promise(() => full.client.setStorageAt({ address: OWNED, index: 0, value: pad(ACCOUNT) }))
      yield* Effect.promise(() => new StandardContracts(full).send(of(3), "initialize(string)", "USD"))
      const network = (id: string, url: string, chainId: number) => ({
        id,
        module: "evm-rpc",
        config: { ...quick, start: 1, url, chain_id: chainId },
      })
      const networks = [
        network("full", full.url, 31337),
        network("base", full.url, 31337),
        network("empty", empty.url, 7),
      ]
      const lists = [{ id: "sanctioned", values: [WALLET] }]
      const runtime = yield* startRuntime({ plugins: [evmRpc], resources: { networks, lists } })
      const resources = resourcesOf(runtime)
      const put = (id: string, { selector, predicate }: Example, on: string) =>
        resources.putMonitor({ id, network: on, selector, predicate, sinks: [] })
      for (const [i, example] of examples.entries()) yield* put(`right-${i}`, example, "full")
      const refused = new Set<string>()
      for (const [i, one] of broken.entries()) {
        if (Result.isFailure(yield* Effect.result(put(`wrong-${i}`, one, one.network)))) refused.add(`wrong-${i}`)
      }

      yield* Effect.promise(() => new StandardContracts(full).execute(SAFE, WALLET, "0x"))
      yield* waitForCheckpoint(runtime, "full", yield* Effect.promise(() => full.send(TRAFFIC)))
      // A read on another network waits for a later block.
      yield* Effect.promise(() => full.client.mine({ blocks: 2, interval: 2 }))
      const shown = Effect.map(resources.monitors, (monitors) =>
        monitors.filter(
          ({ error, warning }) =>
            (warning !== null && !WAITS_FOR_AGO.test(warning)) || (error !== null && !isWait(error)),
        ),
      )
      const unrevealed = Effect.map(shown, (monitors) => {
        const revealed = refused.union(new Set(monitors.map(({ id }) => id)))
        return broken.filter(({ isSilent }, i) => !isSilent && !revealed.has(`wrong-${i}`)).map(({ name }) => name)
      })
      yield* waitFor("every mistake shows", unrevealed, ({ length }) => length === 0)
      assert.isAbove(broken.filter(({ isSilent }) => !isSilent).length, 50)
      assert.deepStrictEqual(
        (yield* shown).flatMap(({ id, error, warning }) => (id.startsWith("right") ? [[id, error, warning]] : [])),
        [],
      )
    }),
)
