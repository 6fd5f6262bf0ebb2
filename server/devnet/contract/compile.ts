import { readFileSync, writeFileSync } from "node:fs"
import { createRequire } from "node:module"

/** What the devnet needs of a compiled contract. */
export interface Artifact {
  readonly compiler: string
  readonly abi: ReadonlyArray<unknown>
  readonly bytecode: string
}

interface Output {
  readonly errors?: ReadonlyArray<{ readonly severity: string; readonly formattedMessage: string }>
  readonly contracts?: {
    readonly [file: string]: {
      readonly [name: string]: {
        readonly abi: ReadonlyArray<unknown>
        readonly evm: { readonly bytecode: { readonly object: string } }
      }
    }
  }
}

interface Compiler {
  readonly version: () => string
  readonly compile: (input: string) => string
}

/** Compiles these contracts of a source, or throws the compiler's errors. */
const compile = (source: string, names: ReadonlyArray<string>): Record<string, Artifact> => {
  const solc: Compiler = createRequire(import.meta.url)("solc")
  const content = readFileSync(new URL(source, import.meta.url), "utf8")
  const input = {
    language: "Solidity",
    sources: { [source]: { content } },
    settings: {
      evmVersion: "paris",
      optimizer: { enabled: true, runs: 200 },
      metadata: { bytecodeHash: "none" },
      outputSelection: { [source]: { "*": ["abi", "evm.bytecode.object"] } },
    },
  }
  const output: Output = JSON.parse(solc.compile(JSON.stringify(input)))
  const contracts = output.contracts?.[source]
  if (contracts === undefined) throw new Error((output.errors ?? []).map((error) => error.formattedMessage).join("\n"))
  return Object.fromEntries(
    names.map((name) => {
      const { abi, evm } = contracts[name]!
      return [name, { compiler: solc.version(), abi, bytecode: `0x${evm.bytecode.object}` }]
    }),
  )
}

export const compileToken = (): Artifact => compile("Token.sol", ["Token"])["Token"]!

export const compileProtocol = () => compile("Protocol.sol", ["Proxy", "Gold", "Vault", "Timelock", "Feed", "Reserve"])

if (import.meta.main) {
  for (const [file, compiled] of Object.entries({ "Token.json": compileToken(), "Protocol.json": compileProtocol() }))
    writeFileSync(new URL(file, import.meta.url), `${JSON.stringify(compiled, null, 2)}\n`)
}
