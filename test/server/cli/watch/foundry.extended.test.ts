import { execFileSync } from "node:child_process"
import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { delimiter, dirname, join } from "node:path"
import { NodeServices } from "@effect/platform-node"
import { assert, describe, it } from "@effect/vitest"
import { Effect, FileSystem } from "effect"
import { readRowsFile } from "../../../../server/cli/commands/watch/rows.ts"
import { programPath } from "../../../support/programs.ts"

const addressOf = (n: number) => `0x${n.toString(16).padStart(40, "a")}`

const newFolder = FileSystem.FileSystem.use((files) => files.makeTempDirectoryScoped())

const read = (path: string) => readRowsFile(path, () => false)

const withFiles = Effect.provide(NodeServices.layer)

describe("the manual's line for Foundry", () => {
  const page = readFileSync(join(import.meta.dirname, "../../../../docs/reference/watches.md"), "utf8")
  const command = /^jq (?:.+\n)*?.*broadcast\/.*$/m.exec(page)![0]

  /** A call to a factory names the factory as its contract, and what that creates may have no name. */
  const byFactory = (address: string) => ({
    transactionType: "CALL",
    contractName: null,
    contractAddress: addressOf(99),
    additionalContracts: [{ transactionType: "CREATE2", address, initCode: "0x6080" }],
  })
  const direct = { transactionType: "CREATE", contractName: "Vault", contractAddress: addressOf(1) }

  const tableOf = Effect.fnUntraced(function* (runs: Record<string, object>) {
    const cwd = yield* newFolder
    for (const [chain, run] of Object.entries(runs)) {
      const path = join(cwd, "broadcast/Deploy.s.sol", chain, "run-latest.json")
      mkdirSync(dirname(path), { recursive: true })
      writeFileSync(path, JSON.stringify(run, null, 2))
    }
    execFileSync("sh", ["-c", command], {
      cwd,
      env: { PATH: [dirname(programPath("jq")), process.env["PATH"]].join(delimiter) },
    })
    return (yield* read(join(cwd, "addresses.csv"))).map(({ written, name, chain }) => [written, name, chain])
  }, withFiles)

  it.live("lists what was created directly or by a factory, on the chain of each folder", () =>
    Effect.gen(function* () {
      const child = { transactionType: "CREATE", contractName: "Admin", address: addressOf(2), initCode: "0x6080" }
      const table = yield* tableOf({
        1: { chain: 1, transactions: [{ ...direct, additionalContracts: [child] }] },
        10: { transactions: [direct] },
        8453: { chain: 8453, transactions: [byFactory(addressOf(3))] },
      })
      assert.sameDeepMembers(table, [
        [addressOf(1), "Vault", "1"],
        [addressOf(2), "Admin", "1"],
        [addressOf(1), "Vault", "10"],
        [addressOf(3), "", "8453"],
      ])
    }),
  )

  it.live("does not let a chain pass for a name if no contract has one", () =>
    Effect.gen(function* () {
      const table = yield* tableOf({ 777: { chain: 777, transactions: [byFactory(addressOf(3))] } })
      assert.deepStrictEqual(table, [[addressOf(3), "", "777"]])
    }),
  )
})
