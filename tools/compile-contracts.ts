// Compiles each source into a JSON file next to it, so that neither the product nor the tests need the compiler.
import { readFileSync, writeFileSync } from "node:fs"
import { createRequire } from "node:module"

export const SOURCES = [
  "../plugins/sources/evm-rpc/reading/state/shared-call.yul",
  "../test/support/contracts/Control.sol",
  "../test/support/contracts/Controllers.sol",
  "../test/support/contracts/Custody.sol",
  "../test/support/contracts/Governance.sol",
  "../test/support/contracts/Incidents.sol",
  "../test/support/contracts/Lending.sol",
  "../test/support/contracts/Manual.sol",
  "../test/support/contracts/Market.sol",
  "../test/support/contracts/Payments.sol",
  "../test/support/contracts/Permissions.sol",
  "../test/support/contracts/Puppet.sol",
  "../test/support/contracts/Roles.sol",
  "../test/support/contracts/Settings.sol",
  "../test/support/contracts/Standard.sol",
  "../test/support/contracts/Scripted.sol",
  "../test/support/contracts/State.sol",
  "../test/support/contracts/Trader.sol",
  "../test/support/contracts/Trees.sol",
  "../test/support/contracts/Unusual.sol",
]

interface Output {
  readonly errors?: ReadonlyArray<{ readonly formattedMessage: string }>
  readonly contracts?: {
    readonly source: Record<string, { readonly evm: { readonly bytecode: { readonly object: string } } }>
  }
}

const require = createRequire(import.meta.url)

const readImport = (path: string) => ({ contents: readFileSync(require.resolve(path), "utf8") })

const solc: { readonly compile: (input: string, read: { import: typeof readImport }) => string } = require("solc")

/** Compiles a text, and returns its contracts by name. */
export const compileText = (content: string, language = "Solidity"): Record<string, { readonly bytecode: string }> => {
  const input = {
    language,
    sources: { source: { content } },
    settings: {
      // Later versions use PUSH0, which some chains lack. OpenZeppelin's contracts need MCOPY.
      evmVersion: content.includes("@openzeppelin/") ? "cancun" : "paris",
      optimizer: { enabled: true, runs: 200 },
      metadata: { bytecodeHash: "none" },
      outputSelection: { source: { "*": ["evm.bytecode.object"] } },
    },
  }
  const { contracts, errors = [] }: Output = JSON.parse(solc.compile(JSON.stringify(input), { import: readImport }))
  if (contracts?.source === undefined) throw new Error(errors.map((error) => error.formattedMessage).join("\n"))
  const compiled = Object.entries(contracts.source).map(([name, { evm }]) => [
    name,
    { bytecode: `0x${evm.bytecode.object}` },
  ])
  return Object.fromEntries(compiled)
}

/** The JSON file of a source, and what it should contain. */
export const compile = (path: string): readonly [URL, string] => {
  const content = readFileSync(new URL(path, import.meta.url), "utf8")
  const compiled = compileText(content, path.endsWith(".yul") ? "Yul" : "Solidity")
  return [new URL(path.replace(/\w+$/, "json"), import.meta.url), `${JSON.stringify(compiled, null, 2)}\n`]
}

if (import.meta.main) for (const path of SOURCES) writeFileSync(...compile(path))
