import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import {
  type Hex,
  concat,
  encodeAbiParameters,
  encodeErrorResult,
  pad,
  parseAbi,
  toEventSelector,
  toHex,
  zeroAddress,
} from "viem"
import { startInspector } from "../../../plugins/sources/evm-rpc/presets/inspector.ts"
import { ACCOUNT } from "../../../support/anvil.ts"
import { ETHER } from "../../../support/constants.ts"
import { startPuppets } from "../../../support/puppets.ts"
import { callData } from "../../../support/standard-contracts.ts"
import { wait } from "../../../support/wait.ts"

const BOB = `0x${"b0".repeat(20)}` as const
const EXECUTE = "execTransaction(address,uint256,bytes,uint8,uint256,uint256,uint256,address,address,bytes)"

const words = (...values: ReadonlyArray<number>) => concat(values.map((value) => toHex(value, { size: 32 })))
const topics = (event: string, ...indexed: ReadonlyArray<Hex>) => [
  toEventSelector(event),
  ...indexed.map((one) => pad(one)),
]

it.live("a transaction that succeeded says what failed inside it", () =>
  Effect.gen(function* () {
    const { node, chain, resources } = yield* startInspector
    const failuresOfLast = Effect.gen(function* () {
      const { transactions } = yield* wait(() => node.client.getBlock())
      const { status, failures, notes } = yield* resources.transaction("local", transactions[0]!)
      assert.strictEqual(status, "SUCCEEDED")
      assert.includeMembers([...notes], [...failures])
      return failures.join("\n")
    })

    for (const version of ["1.3.0", "1.4.1"] as const) {
      const safe = yield* wait(() => chain.safe(version))
      // With a gas limit of its own, a failed payment does not revert the transaction.
      const signature = `${pad(ACCOUNT)}${"00".repeat(32)}01`
      const pay = wait(() =>
        chain.send(safe, EXECUTE, BOB, ETHER, "0x", 0, 50_000n, 0n, 0n, zeroAddress, zeroAddress, signature),
      )
      yield* pay
      assert.match(
        yield* failuresOfLast,
        /^0x\w+…\w+ reports that its Safe transaction failed, so none of its payments/,
      )
      yield* wait(() => node.client.setBalance({ address: safe, value: ETHER }))
      yield* pay
      assert.strictEqual(yield* failuresOfLast, "")
      yield* wait(() => chain.execute(safe, safe, callData("enableModule(address)", ACCOUNT), 0n))
      yield* wait(() => chain.send(safe, "execTransactionFromModule(address,uint256,bytes,uint8)", BOB, ETHER, "0x", 0))
      assert.match(yield* failuresOfLast, /transaction of the module 0x\w+…\w+ failed/)
    }

    const { deploy, act } = startPuppets(node)
    const entryPoint = yield* deploy("EP", 18)
    const operation = (hash: Hex, success: number) => [
      topics("UserOperationEvent(bytes32,address,address,uint256,bool,uint256,uint256)", hash, BOB, zeroAddress),
      words(0, success, 1, 1),
    ]
    const error = encodeErrorResult({ abi: parseAbi(["error Error(string)"]), args: ["too poor"] })
    const reason = [
      topics("UserOperationRevertReason(bytes32,address,uint256,bytes)", "0x02", BOB),
      encodeAbiParameters([{ type: "uint256" }, { type: "bytes" }], [0n, error]),
    ]
    const truncated = [operation("0x03", 0)[0], "0x"]
    yield* act(entryPoint, "write", [[operation("0x01", 1), reason, operation("0x02", 0), truncated]])
    assert.match(yield* failuresOfLast, /^[^\n]*user operation of 0xb0b0…b0b0 failed[^\n]*Reason: "too poor"$/i)
  }),
)
