import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { misfitOf, readGivenAbi } from "../../../plugins/sources/evm-rpc/inspection/given-abi.ts"
import type { Facts } from "../../../plugins/sources/evm-rpc/inspection/inspect.ts"
import { callData, openZeppelin } from "../../support/standard-contracts.ts"
import { waitFor } from "../../support/wait.ts"
import { startMiningChain } from "./mining-chain.ts"

const TIMELOCK = openZeppelin("TimelockController")

const watchOf = (address: string, abi?: any) => ({ id: "w", addresses: [{ network: "n", address, abi }] })

describe("the ABI of a watched address", () => {
  it.live("is read in each form, and refused with its cause", () =>
    Effect.gen(function* () {
      const { contracts, start } = yield* startMiningChain
      const address = yield* Effect.promise(() => contracts.timelock())
      const { resources } = yield* start()
      const json = JSON.stringify(TIMELOCK.abi)
      const signatures = ["event MinDelayChange(uint a, uint b)", "function getMinDelay() view returns (uint)"]
      for (const abi of [
        TIMELOCK,
        TIMELOCK.abi,
        json,
        { status: "1", result: json },
        signatures,
        signatures.join(";"),
      ]) {
        yield* resources.putWatch(watchOf(address, abi), { validateOnly: true })
        const { facts } = yield* resources.inspectAddress("n", address, { abis: { [address.toLowerCase()]: abi } })
        const entries = new Map((facts as Facts).abi.map((entry) => [entry.signature, entry.json]))
        assert.isTrue(entries.has("MinDelayChange(uint256,uint256)"))
        const getter = entries.get("getMinDelay()")
        assert.nestedInclude(getter, { stateMutability: "view", "outputs.0.type": "uint256" })
      }

      const nested = JSON.parse("[".repeat(300) + "]".repeat(300))
      const mistakes: ReadonlyArray<readonly [unknown, RegExp]> = [
        [7, /addresses\.0\.abi: must be a string, a list, an object or null/],
        [[], /addresses\.0\.abi: it has no event and no function/],
        ["[{", /addresses\.0\.abi: it is not valid JSON/],
        [{ bytecode: "0x" }, /an artifact that has one under the key abi/],
        [{ file: "out/Vault.json" }, /only a seed file/],
        [[signatures[0], { type: "evnet", name: "A" }], /addresses\.0\.abi\.1: expected a signature/],
        [[signatures[0], "setFee(uint256)"], /addresses\.0\.abi\.1: 'setFee\(uint256\)' is not a declaration/],
        [[{ type: "function", name: "a b", inputs: [] }], /abi\.0: "a b" is not a valid name/],
        [["function a() view returns (adress)"], /abi\.0: .*adress/],
        [Array.from({ length: 5001 }, (_, i) => `event E${i}()`), /5001 items; at most 5000/],
        [`event A()${" ".repeat(17 * 2 ** 20)}`, /larger than 16 MiB/],
        [nested, /addresses\.0\.abi: is nested more than 256 levels/],
      ]
      for (const [abi, cause] of mistakes)
        assert.match((yield* Effect.flip(resources.putWatch(watchOf(address, abi)))).message, cause)
      assert.isEmpty(yield* resources.watches)
    }),
  )

  it.live("removes the blind spot only if it describes the code that runs", () =>
    Effect.gen(function* () {
      const { contracts, start } = yield* startMiningChain
      const forwarder = openZeppelin("ERC2771Forwarder")
      const own = forwarder.abi as ReadonlyArray<{ type: string; name?: string }>
      const plain = yield* Effect.promise(() => contracts.deploy(forwarder, "string", "F"))
      const proxy = yield* Effect.promise(() => contracts.behind("eip-1967", plain, callData("eip712Domain()")))
      const { resources } = yield* start()
      for (const address of [proxy, plain])
        for (const [abi, expected] of [
          [openZeppelin("TransparentUpgradeableProxy"), /does not fit the code.*lacks 5 of the 5 functions/],
          [TIMELOCK, /does not fit the code.*lacks 5 of the 5 functions/],
          [own.filter(({ name }) => name !== "execute"), /does not fit the code.*lacks 1 of the 5 functions/],
          [own.filter(({ type }) => type !== "event"), /does not fit the code.*none of the events/],
          [own, /^(?!.*ABI).*if its event does not look like one/],
        ] as const) {
          const { blindSpots } = yield* resources.inspectAddress("n", address, {
            abis: { [address.toLowerCase()]: abi },
          })
          assert.match(blindSpots!.join(" "), expected)
        }
    }),
  )

  it("need not have the functions of the contracts that a factory deploys", () => {
    // This one's creation code holds the whole code of a ProxyAdmin.
    const child = openZeppelin("TransparentUpgradeableProxy").bytecode.slice(2)
    const dispatcher = "60003560e01c8063f27a0c921461001257005b00fe"
    assert.isNull(
      misfitOf(readGivenAbi(["function getMinDelay()", "event Upgraded(address)"]), [
        Buffer.from(dispatcher + child, "hex"),
      ]),
    )
  })

  it.live("causes an inspection when it is given, changed or removed", () =>
    Effect.gen(function* () {
      const { contracts, start } = yield* startMiningChain
      const address = yield* Effect.promise(() => contracts.timelock())
      const { resources, addresses } = yield* start()
      let last = 0
      for (const abi of [undefined, TIMELOCK.abi, ["event A()"], undefined]) {
        yield* resources.putWatch(watchOf(address, abi))
        const [entry] = yield* waitFor("it is inspected", addresses, ([one]) => (one!.inspectedAt ?? 0) > last)
        last = entry!.inspectedAt!
      }
    }),
  )
})
