/* On a real Hardhat node, up to four monitors report each payment of coin. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { erc20Abi, getAddress } from "viem"
import { TRANSFER } from "../../../server/devnet/simulated/transfer.ts"
import { monitor, watch } from "../../plugins/sources/evm-rpc/reading/details/watch.ts"
import { startHardhat } from "../../support/hardhat.ts"
import { callData } from "../../support/standard-contracts.ts"
import { CALL, deployPayer, REVERT, SELF_DESTRUCT, type Step, STEPS } from "./payer.ts"

const WALLET = "0x1111111111111111111111111111111111111111"

/** The amount of every payment, so that only its place tells it from the others. */
const AMOUNT = 1000n

it.live(
  "with EIP-7708 and a Safe, the distinct payments sum to the balances, also after a fork",
  () =>
    Effect.gen(function* () {
      const chain = yield* startHardhat("amsterdam")
      const { client, contracts } = chain
      const token = getAddress(yield* Effect.promise(() => contracts.token()))
      const safe = getAddress(yield* Effect.promise(() => contracts.safe("1.4.1")))
      const { payer, run } = yield* deployPayer(contracts)
      const customers = [WALLET, safe] as const
      const selectors = {
        top: { kind: "native_transfer", depth: "transaction", to: customers },
        traces: { kind: "native_transfer", depth: "any", to: customers },
        logs: { kind: "event", event: TRANSFER, args: { to: customers } },
        token: { kind: "event", event: TRANSFER, address: token },
        safe: { kind: "event", event: "event SafeReceived(address indexed sender, uint256 value)", address: safe },
      }
      const { reach, events, retracted } = yield* watch(
        { url: chain.url, chain_id: 31_337, poll_interval_ms: 100 },
        Object.entries(selectors).map(([id, selector]) => monitor(id, { ...selector, include: ["payment"] })),
      )

      const pay = Effect.gen(function* () {
        for (const to of customers) {
          const steps: ReadonlyArray<Step> = [
            [CALL, to, AMOUNT, "0x"],
            [CALL, token, 0n, callData("mint(address,uint256)", to, AMOUNT)],
          ]
          const reverted: Step = [CALL, payer, 0n, callData(`run(${STEPS})`, [...steps, [REVERT, payer, 0n, "0x"]])]
          yield* Effect.promise(() => contracts.transact({ to, value: AMOUNT }))
          yield* run([reverted, ...steps, ...steps, [SELF_DESTRUCT, to, 0n, "0x"]], 3n * AMOUNT)
        }
      })

      /** Compares the payments with the balances, after `pay` has taken effect so many times. */
      const expectBalances = Effect.fnUntraced(function* (rounds: number) {
        yield* reach(yield* chain.head)
        const reported = Object.keys(selectors).map(events)
        assert.deepStrictEqual(
          reported.map(({ length }) => length / rounds),
          [2, 8, 12, 4, 3],
        )
        const distinct = [...new Map(reported.flat().map(({ payment }) => [payment.id, payment])).values()]
        for (const address of customers) {
          const sumOf = (asset: string | null) =>
            distinct
              .filter((payment) => payment.to === address && payment.asset === asset)
              .reduce((sum, { amount }) => sum + BigInt(amount), 0n)
          const balanceOf = { address: token, abi: erc20Abi, functionName: "balanceOf", args: [address] } as const
          assert.strictEqual(sumOf(null), yield* Effect.promise(() => client.getBalance({ address })))
          assert.strictEqual(sumOf(token), yield* Effect.promise(() => client.readContract(balanceOf)))
        }
        assert.lengthOf(distinct, 12 * rounds)
      })

      yield* Effect.andThen(pay, expectBalances(1))
      yield* chain.orphan(Effect.andThen(pay, expectBalances(2)))
      yield* expectBalances(1)
      assert.isNotEmpty(retracted)
      yield* Effect.andThen(pay, expectBalances(2))
    }),
  600_000,
)
