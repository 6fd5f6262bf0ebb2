import { execSync } from "node:child_process"
import { rmSync } from "node:fs"
import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { sql } from "../core/storage/backup/databases.ts"
import { logs, makeInstallation } from "../core/storage/backup/installation.ts"
import { downgradeToUnconfirmed } from "../core/storage/downgrade.ts"
import { printed } from "../support/code-blocks.ts"
import { postgresServer } from "../support/postgres-server.ts"
import { graphql } from "../support/graphql.ts"
import { checkpointOf, networkAt } from "../support/network.ts"
import { launchNode, type StartedServer, startServe, temporaryFolder, writeFiles } from "../support/process.ts"
import { waitFor } from "../support/wait.ts"

const ROOT = join(import.meta.dirname, "../..")

const STOP = "systemctl stop blockwatcher"
const START = "systemctl start blockwatcher"

/** The commands of the block that contains a text. */
const commandsOf = (page: string, text: string) =>
  printed(`docs/${page}`, "sh", text)
    .replaceAll(/^npx /gm, "")
    .replace("# Stop the server here.", STOP)
    .trim()
    .split("\n")

const readSteps = () =>
  new Map<string, ReadonlyArray<string>>([
    ["Back up", commandsOf("guides/backups.md", "backup nightly.db")],
    ["Restore", [STOP, ...commandsOf("guides/backups.md", "restore nightly.db"), START]],
    ["Move", [STOP, ...commandsOf("guides/backups.md", "--move"), START]],
    ["Upgrading", [...commandsOf("guides/upgrading.md", "npm install"), START]],
    ["Rotate a secret", commandsOf("reference/configuration.md", "NEW_SECRET")],
    ["Return to the data from before the upgrade", [STOP, ...commandsOf("guides/backups.md", "rollback"), START]],
    // The guides give these steps in sentences.
    ["Start", ["blockwatcher check", "systemctl start blockwatcher"]],
    ["Disk space", ["systemctl stop blockwatcher", "blockwatcher vacuum", "systemctl start blockwatcher"]],
    ["Stop", ["systemctl stop blockwatcher"]],
  ])

const postgres = postgresServer()

it.live(
  "every step of the guides to backups and upgrades leaves a deduplicating receiver with the canonical chain",
  () =>
    Effect.gen(function* () {
      const { chain, network, monitor, sinks, receiver, holdsCanonical, faults, messages } = yield* makeInstallation
      const cwd = yield* temporaryFolder
      const path = join(cwd, "data/blockwatcher.db")
      const headers = { authorization: `file:${cwd}/secrets/webhook` }
      yield* writeFiles(cwd, {
        "secrets/webhook": "old",
        "seeds/networks/net.json": network,
        "seeds/monitors/all.json": monitor,
        ...Object.fromEntries(
          sinks.map((sink) => [`seeds/sinks/${sink.id}.json`, { ...sink, config: { ...sink.config, headers } }]),
        ),
      })
      const env: Record<string, string> = { BLOCKWATCHER_SEEDS_DIR: "seeds" }
      const steps = readSteps()
      const commandsRun = new Set<string>()
      let server: StartedServer

      /** The test stands in for systemd. It imitates other versions by changing the database's migrations. */
      const runLine = Effect.fnUntraced(function* (line: string) {
        const [command, ...args] = line.split(" ")
        if (command === "blockwatcher") {
          // The upgrade repeats `check` and `backup`, and each process costs a second.
          if (commandsRun.has(line)) return ""
          commandsRun.add(line)
          const { ended, output } = yield* launchNode([join(ROOT, "bin/blockwatcher.js"), ...args], { cwd, env })
          assert.strictEqual(yield* ended, 0, output.stderr)
          return output.stdout
        }
        if (line === "systemctl start blockwatcher") server = yield* startServe({}, { cwd, env })
        else if (line === "systemctl stop blockwatcher") assert.oneOf(yield* server.stop, [0, "SIGKILL"])
        else if (line.startsWith("export BLOCKWATCHER_DATABASE_URL=postgres:"))
          env["BLOCKWATCHER_DATABASE_URL"] = yield* postgres.database
        else if (/^npm install .*\.tgz/.test(line)) sql(path, ...downgradeToUnconfirmed("sqlite"))
        else if (command === "printf" || command === "mv")
          execSync(line, { cwd, env: { ...process.env, NEW_SECRET: "new" } })
        else assert.fail(`the test cannot run: ${line}`)
        return ""
      })

      const follow = Effect.fnUntraced(function* (heading: string) {
        const outputs = yield* Effect.forEach(steps.get(heading)!, runLine)
        steps.delete(heading)
        return outputs.join("")
      })

      const mine = Effect.fnUntraced(function* (blocks: number) {
        chain.mine(blocks, logs)
        yield* holdsCanonical
        yield* waitFor("the head", networkAt(server.url, "net"), (now) => checkpointOf(now) >= chain.head.number)
      })

      const pageAfter = (after: string) =>
        Effect.promise(() =>
          graphql(server.url, `{ matches(first: 1000, after: "${after}") { pageInfo { endCursor } } }`),
        )
      const newestPosition = Effect.map(pageAfter("0"), ({ data }) => data.matches.pageInfo.endCursor as string)

      yield* follow("Start")
      yield* mine(5)
      yield* follow("Back up")
      yield* mine(100)
      const lostPosition = yield* newestPosition
      yield* server!.kill
      rmSync(path)
      chain.reorg(20, { logs })
      assert.match(yield* follow("Restore"), /Network net .* may already have matches from block 11 on/)
      yield* mine(1)
      assert.include(JSON.stringify((yield* pageAfter(lostPosition)).errors), "STALE_POSITION")
      assert.isEmpty(messages("plain", "reset"))
      assert.lengthOf(faults("plain"), 20, "without a reset, the orphaned matches stay")

      yield* follow("Upgrading")
      yield* mine(2)
      assert.include(yield* follow("Return to the data from before the upgrade"), "from block 112 on")
      yield* mine(1)
      yield* follow("Rotate a secret")
      yield* server!.waitUntil("both sinks have the new secret", () =>
        sinks.every(({ id }) =>
          (server.output.stdout + server.output.stderr).includes(`sink ${id} uses its changed secret`),
        ),
      )
      yield* mine(1)
      assert.strictEqual(receiver.requests.at(-1)!.headers["authorization"], "new")
      yield* follow("Disk space")

      const [position, before] = [yield* newestPosition, receiver.requests.length]
      yield* follow("Move")
      chain.reorg(1, { logs })
      yield* mine(1)
      assert.isEmpty((yield* pageAfter(position)).errors)
      yield* follow("Stop")
      assert.strictEqual(receiver.requests.length - before, 6, "a retraction and two matches for each sink")
      assert.isEmpty([...steps.keys()])
    }),
  300_000,
)
