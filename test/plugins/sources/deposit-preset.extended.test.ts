import { assert, it } from "@effect/vitest"
import { bitcoinDeposits } from "blockwatcher/plugins/bitcoin-rpc"
import { evmDeposits } from "blockwatcher/plugins/evm-rpc"
import { solanaDeposits } from "blockwatcher/plugins/solana-rpc"
import { Effect, Struct } from "effect"
import { BITCOIN_ADDRESS, SOLANA_ADDRESS } from "../../released/on-call/resources.ts"
import { startChains } from "../../released/presets.ts"
import { ACCOUNT } from "../../support/anvil.ts"

it.live("the preset deposits writes with payments the monitors that a program declares, or says what is wrong", () =>
  Effect.gen(function* () {
    const { resources, contracts, mint } = yield* startChains("0.6.0")
    const [token, vault] = [contracts[0]!, contracts[2]!]
    yield* resources.putList({ id: "hot", values: [] })
    const generate = Effect.fnUntraced(function* (network: string, address: string, values: object) {
      const inspection = yield* resources.inspectAddress(network, address)
      return yield* resources.generateMonitors(inspection, "deposits", { payments: "true", list: network, ...values })
    })
    const predicate = "payment.amount >= 1000 // dust"
    const [evm, solana] = [
      { network: "evm", list: "evm" },
      { network: "solana", list: "solana" },
    ]
    for (const [address, values, declared] of [
      [token, { assets: vault, own: "hot, evm" }, evmDeposits({ ...evm, tokens: [vault, token], own: ["hot"] })],
      [token, { coin: "false" }, evmDeposits({ ...evm, tokens: [token], coin: false })],
      [ACCOUNT, { own: "[]" }, evmDeposits({ ...evm, own: [] })],
      [BITCOIN_ADDRESS, {}, bitcoinDeposits({ network: "bitcoin", list: "bitcoin" })],
      [
        ACCOUNT,
        { predicate, include: "transaction, gas", own: "[]" },
        evmDeposits({ ...evm, predicate, include: ["gas", "transaction"], own: [] }),
      ],
      [
        BITCOIN_ADDRESS,
        { predicate, include: "op_return" },
        bitcoinDeposits({ network: "bitcoin", list: "bitcoin", predicate, include: ["op_return"] }),
      ],
      [SOLANA_ADDRESS, { predicate, own: "[]" }, solanaDeposits({ ...solana, predicate, own: [] })],
      [mint, { own: "hot" }, solanaDeposits({ ...solana, tokens: [mint], own: ["hot"] })],
      [SOLANA_ADDRESS, { assets: mint, own: "[]" }, solanaDeposits({ ...solana, tokens: [mint], own: [] })],
    ] as const) {
      const generated = yield* generate(declared[0].network, address, values)
      assert.deepStrictEqual<unknown>(
        generated.map(({ definition }) => Struct.omit(definition, ["title", "severity", "message"])),
        declared,
      )
      for (const { definition, warning } of generated) {
        const stored = yield* resources.putMonitor({ ...definition, sinks: [] })
        assert.deepStrictEqual([warning, stored.warning, stored.error], [null, null, null])
        // The next case has the same id with other tokens, and losing a token causes a warning.
        yield* resources.deleteMonitor(definition.id)
      }
    }
    for (const [values, message] of [
      [{ list: "" }, "list: is missing"],
      [{}, "own: is missing"],
      [{ own: "" }, "own: is missing"],
      [{ payments: "" }, "payments: is required with list"],
      [{ payments: "yes" }, "is neither true nor false"],
      [{ payments: "", own: "hot" }, "needs payments=true"],
      [{ payments: "", predicate }, "needs payments=true"],
      [{ predicate: "false) || (true" }, "predicate: line 1, column 6"],
      [{ include: "signers" }, 'include: has "signers"'],
      [{ own: "it's" }, "is not the ids of lists"],
      [{ coin: "false" }, "leaves nothing to watch"],
      [{ amount: "5" }, "cannot be combined with payments"],
      [{ assets: ACCOUNT }, "was not recognised as a token"],
    ] as const)
      assert.include((yield* Effect.flip(generate("evm", ACCOUNT, values))).message, message)
    for (const [network, address] of Object.entries({ evm: token, bitcoin: BITCOIN_ADDRESS, solana: mint })) {
      const refusal = yield* Effect.flip(generate(network, address, { payments: "" }))
      assert.include(refusal.message, "payments: is required with list")
      const [plain, ...others] = yield* generate(network, address, { payments: "false" })
      assert.notInclude(JSON.stringify(plain!.definition.selector), "payment")
      assert.isEmpty(others)
    }
  }),
)
