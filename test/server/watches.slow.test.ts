import { readFileSync, renameSync, rmSync } from "node:fs"
import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { graphql, graphqlData } from "../support/graphql.ts"
import { BIN, launchNode, startServe, temporaryFolder, writeFiles } from "../support/process.ts"
import { respond, startReceiver } from "../support/receiver.ts"
import { waitFor } from "../support/wait.ts"

const VAULT = "0x5FbDB2315678afecb367f032d93F642f64180aa3"
const SAFE = "0xe7f1725E7734CE288F8367e1Bb143E90bb3F0512"

const WATCHES = "{ watches { id seed presets addresses { network address name presets summary monitors { id } } } }"

it.live("a server follows watches/, and offers watches through GraphQL, export, check and the audit log", () =>
  Effect.gen(function* () {
    const [seeds, exported, node] = [yield* temporaryFolder, yield* temporaryFolder, yield* startReceiver()]
    node.always(respond(503))
    yield* writeFiles(seeds, {
      "networks/main.json": {
        id: "main",
        module: "evm-rpc",
        config: { chain_id: 1, urls: [node.origin], abi_services: false },
      },
      "watches/protocol.yaml": `id: protocol\naddresses:\n  - { network: main, address: ${VAULT}, name: Vault, abi: { file: abis/Vault.json } }\npresets: { safe-executed: false }\n`,
      "abis/Vault.json": { abi: ["event FeeSet(uint256 fee)"] },
    })
    const server = yield* startServe({ SEEDS_DIR: seeds, DATABASE_URL: `sqlite:${yield* temporaryFolder}/test.db` })
    const ask = (query: string) => Effect.promise(() => graphqlData(server.url, query))
    const cli = Effect.fnUntraced(function* (...args: ReadonlyArray<string>) {
      const { ended, output } = yield* launchNode([BIN, ...args], { cwd: exported, env: {} })
      assert.strictEqual(yield* ended, 0, output.stderr)
      return output.stdout
    })
    const vault = { network: "main", address: VAULT, name: "Vault", presets: null, summary: null, monitors: [] }
    assert.deepStrictEqual((yield* ask(WATCHES)).watches, [
      { id: "protocol", seed: "watches/protocol.yaml", presets: { "safe-executed": false }, addresses: [vault] },
    ])

    const put = (address: string, more = "") =>
      `mutation { putWatch(input: { id: "api", ${more} addresses: [{ network: "main", address: "${address}", name: null,
        presets: null }] }) { id addresses { address monitors { id } } } }`
    const { errors } = yield* Effect.promise(() => graphql(server.url, put(VAULT)))
    assert.deepInclude(errors![0]!.extensions, { code: "INVALID" })
    yield* ask(put(SAFE, "validateOnly: true"))
    assert.isNull((yield* ask(`{ watch(id: "api") { id } }`)).watch)
    assert.deepStrictEqual((yield* ask(put(`eth:${SAFE}`))).putWatch.addresses, [{ address: SAFE, monitors: [] }])

    assert.include(yield* cli("export", exported, "--url", server.url), "2 watches")
    assert.include(readFileSync(join(exported, "watches/protocol.yaml"), "utf8"), VAULT)
    assert.include(readFileSync(join(exported, "watches/protocol.yaml"), "utf8"), "event FeeSet(uint256 fee)")
    assert.include(yield* cli("check", exported, "--no-secrets"), "3 seed files")

    renameSync(join(seeds, "watches/protocol.yaml"), join(seeds, "watches/protocol.yaml.bak"))
    yield* waitFor("it is left over", ask("{ faults { cause resource } }"), ({ faults }) =>
      faults.some((fault: any) => fault.cause === "resource_left_over" && fault.resource === "protocol"),
    )
    rmSync(join(seeds, "watches"), { recursive: true })
    yield* waitFor("it leaves", ask(WATCHES), ({ watches }) => watches.length === 1)
    yield* ask(`mutation { deleteWatch(id: "api") }`)
    const { auditLog } = yield* ask("{ auditLog { edges { node { operation kind resource outcome } } } }")
    assert.includeMembers(
      auditLog.edges.map(({ node: entry }: any) => Object.values(entry).join(" ")),
      ["putWatch", "deleteWatch"].flatMap((name) => ["protocol", "api"].map((id) => `${name} watch ${id} SUCCEEDED`)),
    )
  }),
)
