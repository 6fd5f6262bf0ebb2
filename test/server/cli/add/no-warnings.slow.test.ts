/* The files that `init`, `add` and `watch` write must not make a mistake that `check` warns of. */
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { parseDocument } from "yaml"
import { anvil } from "../../../support/anvil.ts"
import { temporaryFolder, writeFiles } from "../../../support/process.ts"
import { run } from "../../../support/setup.ts"
import { StandardContracts } from "../../../support/standard-contracts.ts"

/** Keeps the commands from asking a public service for ABIs, and removes the option that refuses payment monitors. */
const editNetwork = (file: string) => {
  const network = parseDocument(readFileSync(file, "utf8"))
  network.setIn(["config", "abi_services"], false)
  network.deleteIn(["config", "head_first"])
  writeFileSync(file, network.toString())
}

it.live.each(["alerts", "deposits"])(
  "a project for %s passes check --strict, and has payments only if it waits",
  (purpose) =>
    Effect.gen(function* () {
      // A ledger needs no wait on a local chain, so the node claims to be Ethereum.
      const node = yield* anvil(["--chain-id", "1"])
      const token = yield* Effect.promise(() => new StandardContracts(node).token())
      const cwd = yield* temporaryFolder
      const succeed = Effect.fnUntraced(function* (command: string) {
        const { code, text } = yield* run(cwd, ...command.split(" "))
        assert.strictEqual(code, 0, text)
        return text
      })
      yield* succeed(`init --rpc-url ${node.url} --for ${purpose} --network eth --yes`)
      editNetwork(join(cwd, "my-seeds/networks/eth.yaml"))
      yield* writeFiles(cwd, { "my-seeds/lists/customers.json": { id: "customers", values: [] } })
      const add = `add ${token} --preset deposits --set payments=true --set list=customers --set own=[] --yes`
      if (purpose === "deposits") yield* succeed(add)
      else {
        const refusal = yield* run(cwd, ...add.split(" "))
        assert.strictEqual(refusal.code, 1)
        assert.match(refusal.text, /confirmations:\s+"finalized"/)
        yield* succeed(`add ${token} --preset deposits --set payments=false --set list=customers --yes`)
      }
      yield* succeed(`watch ${token}`)
      assert.notMatch(yield* succeed("check --strict"), /payment/)
    }),
)
