/* The example ledger on a real Hardhat node, which traces only single transactions and has no receipts of whole blocks. */
import { execFileSync } from "node:child_process"
import { rmSync } from "node:fs"
import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Address, erc20Abi, getAddress, parseEther } from "viem"
import released from "../../released/recorded/c7e196f/presets.json" with { type: "json" }
import { ACCOUNT } from "../../support/anvil.ts"
import { codeBlocks } from "../../support/code-blocks.ts"
import { LEDGER_SECRET, startReleasedReceiver } from "../../support/guide-receiver.ts"
import { type Hardhat, startHardhat } from "../../support/hardhat.ts"
import { temporaryFolder, writeFiles } from "../../support/process.ts"
import { callData } from "../../support/standard-contracts.ts"
import { waitFor } from "../../support/wait.ts"
import { CHAINS, command, serve } from "./installation.ts"
import { CALL, deployPayer, REVERT, SELF_DESTRUCT, type Step, STEPS } from "./payer.ts"

/** The customers' addresses, named after the monitors that watch them. */
const OF_GUIDE = "0x1111111111111111111111111111111111111111"
const OF_PRESET = "0x2222222222222222222222222222222222222222"
const OF_TRACING_PRESET = "0x3333333333333333333333333333333333333333"
const OF_OLD_PRESET = "0x4444444444444444444444444444444444444444"

/** Writes the example's seeds, with a network from `init`, and routes all monitors to the ledger. */
const writeSeeds = Effect.fnUntraced(function* (cwd: string, chain: Hardhat, ledgerUrl: string) {
  const { code } = codeBlocks("sh").find(({ place }) => place.startsWith("examples/webhook-ledger/README.md"))!
  const input = code.replace("http://127.0.0.1:9000", ledgerUrl).replace(/whsec_\$\(.*\)/, LEDGER_SECRET)
  execFileSync("sh", ["-e"], { cwd, input })
  rmSync(join(cwd, "deposit-seeds/networks/devnet.json"))
  yield* command(cwd, "init", "deposit-seeds", "--rpc-url", chain.url, "--for", "deposits", "--network", "devnet", "-y")
  const oldMonitors = released.filter(({ id }) => /^evm-f39f2266-deposits-(coin|tokens)$/.test(id)).slice(0, 2)
  yield* writeFiles(join(cwd, "deposit-seeds"), {
    "lists/deposits.txt": OF_GUIDE,
    "routes/ledger.json": { id: "ledger", match: {}, sinks: ["ledger"] },
    "monitors/old.json": JSON.stringify(oldMonitors.map((one) => ({ ...one, network: "devnet" }))).replaceAll(
      ACCOUNT,
      OF_OLD_PRESET,
    ),
  })
})

it.live.each(CHAINS)(
  "a ledger of coin and token deposits equals the chain, also after a fork, with EIP-7708 $when",
  ({ firstRules }) =>
    Effect.gen(function* () {
      const chain = yield* startHardhat(firstRules)
      const [cwd, ledger] = yield* Effect.all([temporaryFolder, startReleasedReceiver])
      const { contracts } = chain
      // The example's monitor names the first contract of the first account.
      const token = yield* Effect.promise(() => contracts.token())
      const safe = yield* Effect.promise(() => contracts.safe("1.4.1"))
      const { payer, run } = yield* deployPayer(contracts)
      const customers = [OF_GUIDE, OF_PRESET, OF_TRACING_PRESET, OF_OLD_PRESET, safe] as const

      yield* writeSeeds(cwd, chain, ledger.url)
      for (const args of [[OF_PRESET], [OF_TRACING_PRESET, "--set", "depth=any"], [safe]])
        yield* command(cwd, "add", ...args, "--preset", "deposits", "--yes")
      const { ask, caughtUp, faults } = yield* serve(cwd, chain)
      yield* caughtUp

      const onChain = Effect.promise(async () => {
        const { client } = chain
        const balances = new Map<string, bigint>()
        for (const address of customers) {
          const balanceOf = { address: token, abi: erc20Abi, functionName: "balanceOf", args: [address] } as const
          balances.set(`${address} null`, await client.getBalance({ address }))
          balances.set(`${address} ${token}`, await client.readContract(balanceOf))
        }
        return balances
      })
      /** Compares the ledger with the chain, once the server has delivered all that it will. */
      const expectEqualLedger = Effect.gen(function* () {
        yield* caughtUp
        assert.deepStrictEqual((yield* ledger.totals).balances, yield* onChain)
      })

      const payDirectly = Effect.promise(async () => {
        for (const to of customers) {
          await contracts.transact({ to, value: parseEther("1") })
          await contracts.send(token, "mint(address,uint256)", to, 7_000_000n)
        }
      })
      /** Pays each receiver the same amount twice, and once more in a call that reverts. */
      const payByContract = (receivers: ReadonlyArray<Address>) => {
        const steps = receivers.map((to): Step => [CALL, to, parseEther("2"), "0x"])
        const reverted: Step = [CALL, payer, 0n, callData(`run(${STEPS})`, [...steps, [REVERT, payer, 0n, "0x"]])]
        return run([reverted, ...steps, ...steps], parseEther("4") * BigInt(receivers.length))
      }

      yield* payDirectly
      // Without EIP-7708, the default preset does not see what contracts pay, except to a Safe.
      yield* payByContract([OF_GUIDE, OF_TRACING_PRESET, safe])
      yield* expectEqualLedger

      if (firstRules === "osaka") {
        assert.deepStrictEqual(yield* faults, [])
        yield* chain.upgrade
      }
      yield* payDirectly
      yield* payByContract(customers)
      for (const to of [OF_GUIDE, OF_PRESET, OF_TRACING_PRESET] as const)
        yield* run([[SELF_DESTRUCT, to, 0n, "0x"]], 5n)
      yield* expectEqualLedger

      const standing = (yield* ledger.totals).matches
      yield* chain.orphan(Effect.all([payDirectly, payByContract(customers), expectEqualLedger]))
      yield* waitFor("the orphaned deposits are reversed", ledger.totals, ({ matches }) => matches <= standing)
      yield* expectEqualLedger
      yield* payByContract(customers)
      yield* expectEqualLedger

      const [fault, ...others] = yield* waitFor("a fault names the old monitor", faults, ({ length }) => length > 0)
      assert.deepInclude(fault, { cause: "matches_repeated", resource: "evm-f39f2266-deposits-tokens" })
      assert.deepStrictEqual(others, [])

      const { transactionHash } = yield* payByContract([OF_PRESET, safe])
      const { transaction } = yield* ask(`{ transaction(network: "devnet", hash: "${transactionHash}") {
        gaps changes { account { address } amount { text token { address } } } } }`)
      assert.deepStrictEqual(transaction.gaps, [])
      assert.sameDeepMembers(
        transaction.changes.map(({ account, amount }: any) => [getAddress(account.address), amount.text, amount.token]),
        [
          [ACCOUNT, "-8 ETH", null],
          [OF_PRESET, "4 ETH", null],
          [safe, "4 ETH", null],
        ],
      )
    }),
  600_000,
)
