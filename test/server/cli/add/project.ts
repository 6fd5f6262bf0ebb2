import { Effect } from "effect"
import { assert } from "vitest"
import { anvil } from "../../../support/anvil.ts"
import { temporaryFolder, writeFiles } from "../../../support/process.ts"
import { contentOf, run } from "../../../support/setup.ts"
import { StandardContracts } from "../../../support/standard-contracts.ts"

/** A chain with a token, and seeds with only its network. */
export const startProject = Effect.fnUntraced(function* (chainId = 31_337) {
  const node = yield* anvil(["--chain-id", `${chainId}`])
  const contracts = new StandardContracts(node)
  const token = yield* Effect.promise(() => contracts.token())
  const cwd = yield* temporaryFolder
  const setNetwork = (confirmations: number, url = node.url) =>
    writeFiles(cwd, {
      ".env": "BLOCKWATCHER_SEEDS_DIR=seeds",
      "seeds/networks/n.yaml": `# mine\nid: n\nmodule: evm-rpc\nconfig: { chain_id: ${chainId}, url: "${url}", confirmations: ${confirmations}, abi_services: false }\n`,
    })
  yield* setNetwork(0)
  const add = Effect.fnUntraced(function* (args: string, expectedCode = 0) {
    const { code, text } = yield* run(cwd, "add", ...args.split(" "))
    assert.strictEqual(code, expectedCode, text)
    return text
  })
  /** The files whose path has this text. */
  const files = (part = "") =>
    Object.entries(contentOf(cwd)).flatMap(([path, text]) => (path.includes(part) ? [{ path, text }] : []))
  return { node, contracts, cwd, token, setNetwork, add, files }
})
