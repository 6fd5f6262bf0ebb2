/* No container engine runs here. A process of an unprivileged user in a read-only folder stands in for a container. */
import { chmodSync, copyFileSync, existsSync, readdirSync, readFileSync, statSync } from "node:fs"
import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { parse, parseAllDocuments } from "yaml"
import { checksumHolds } from "../../core/storage/backup/file.ts"
import { restore } from "../../core/storage/backup/restore.ts"
import { backUp, migrated, onPostgres, onSqlite, sql } from "../core/storage/backup/databases.ts"
import { BIN, launchNode, temporaryFolder } from "../support/process.ts"
import { newDatabase } from "../support/shared-postgres.ts"

/** Takes from root the capabilities with which it ignores modes. Another user might not be able to read the checkout. */
const AS_USER = process.getuid?.() === 0 ? "setpriv --bounding-set=-all --inh-caps=-all" : ""

/** Makes a folder with a mode. It holds a read-only copy of `file`, named `copy`. */
const folderWith = Effect.fnUntraced(function* (mode: number, file?: string) {
  const folder = yield* temporaryFolder
  if (file !== undefined) {
    copyFileSync(file, join(folder, "copy"))
    chmodSync(join(folder, "copy"), 0o444)
  }
  chmodSync(folder, mode)
  yield* Effect.addFinalizer(() => Effect.sync(() => chmodSync(folder, 0o700)))
  return folder
})

/** Runs a shell script in the folder `host`. Its word CONTAINER is `blockwatcher` in a new container. */
const run = Effect.fnUntraced(function* (host: string, url: string, script: string, writable = "/tmp") {
  const data = yield* folderWith(writable === "/data" ? 0o777 : 0o555)
  const tmp = yield* folderWith(writable === "/tmp" ? 0o777 : 0o555)
  const container = `${AS_USER} sh -c 'cd "$0" && exec "$@"' ${data} "$@"`
  const { ended, output } = yield* launchNode([BIN], {
    cwd: host,
    env: { BLOCKWATCHER_DATABASE_URL: url, TMPDIR: tmp },
    wrapper: ["sh", "-ec", script.replaceAll("CONTAINER", () => container), "sh"],
  })
  return { code: yield* ended, ...output, left: [...readdirSync(data), ...readdirSync(tmp)] }
})

const read = (name: string) => readFileSync(join(import.meta.dirname, "../../deploy", name), "utf8")

const monitorsIn = (file: string) => sql(file, "SELECT id FROM monitors ORDER BY id")

it.live.each([
  ["compose", "docker compose", /^ *docker compose (exec -T blockwatcher|run --rm -T) blockwatcher/gm, "/data"],
  ["kubernetes", "kubectl", /^ *kubectl exec (-i )?\S+ -- blockwatcher/gm, "/tmp"],
] as const)("the scripts for %s back up and restore", ([platform, tool, inContainer, writable]) =>
  Effect.gen(function* () {
    const host = yield* temporaryFolder
    const url = yield* newDatabase
    const original = yield* migrated
    yield* restore(onPostgres(url), original, "move")
    const script = [read(`backup-${platform}.sh`), read(`restore-${platform}.sh`)]
      .flatMap((code) => code.replaceAll(inContainer, "CONTAINER").split("\n"))
      .filter((line) => !line.startsWith(tool))
    // The warning about this variable must stay out of the backup.
    script.unshift("export BLOCKWATCHER_PROT=1")
    const { code, stdout, stderr, left } = yield* run(host, url, script.join("\n"), writable)
    assert.strictEqual(code, 0, stderr)
    assert.include(stderr, "BLOCKWATCHER_PROT")
    assert.include(stdout, "Restored standard input into")
    assert.match(left.join(), /^blockwatcher\.replaced-\w+$/)
    for (const file of [join(host, "blockwatcher.backup"), join(host, "replaced.backup")]) {
      assert.isTrue(yield* checksumHolds(file))
      assert.strictEqual(statSync(file).mode & 0o777, 0o600)
      assert.deepStrictEqual(monitorsIn(file), monitorsIn(original))
    }

    // Repeating the steps must not overwrite the only copy of what the first restore replaced.
    const replaced = readFileSync(join(host, "replaced.backup"))
    const repeated = yield* run(host, url, script.join("\n"), writable)
    assert.notInclude(repeated.stdout, "Restored")
    assert.include(repeated.stderr, "Nothing was stopped")
    assert.isTrue(replaced.equals(readFileSync(join(host, "replaced.backup"))))

    const intoEmpty = `SKIP_COPY=1\n${script.slice(script.lastIndexOf("#!/bin/sh")).join("\n")}`
    assert.include((yield* run(host, yield* newDatabase, intoEmpty, writable)).stdout, "Restored")
  }),
)

it("the maintenance pod has the server's image, secrets and restrictions", () => {
  const [server] = parseAllDocuments(read("kubernetes.yaml"))[0]!.toJS().spec.template.spec.containers
  const [{ image, envFrom, securityContext }] = parse(read("kubernetes-maintenance.yaml")).spec.containers
  assert.deepInclude(server, { image, envFrom, securityContext })
})

it.live("restores from a read-only folder into PostgreSQL, and keeps what it replaces", () =>
  Effect.gen(function* () {
    const file = yield* backUp(onSqlite(yield* migrated))
    const folder = yield* folderWith(0o555, file)
    const url = yield* newDatabase
    const restored = run(folder, url, `CONTAINER restore ${folder}/copy`)
    assert.deepInclude(yield* restored, { stderr: "", code: 0, left: [] })
    assert.deepStrictEqual(monitorsIn(yield* backUp(onPostgres(url))), monitorsIn(file))
    const { stdout } = yield* restored
    assert.isTrue(existsSync(/kept as (\S+)\. That folder is temporary/.exec(stdout)![1]!))
  }),
)

it.live("restores a plain copy in WAL mode from a read-only folder into SQLite", () =>
  Effect.gen(function* () {
    const file = yield* migrated
    sql(file, "PRAGMA journal_mode = WAL")
    const folder = yield* folderWith(0o555, file)
    const restored = yield* run(folder, "sqlite:new.db", `CONTAINER restore ${folder}/copy`, "/data")
    assert.deepInclude(restored, { stderr: "", code: 0, left: ["new.db"] })
  }),
)

it.live("restores on a machine that does not have the seeds yet", () =>
  Effect.gen(function* () {
    const folder = yield* folderWith(0o555, yield* migrated)
    const script = `BLOCKWATCHER_SEEDS_DIR=${folder}/seeds CONTAINER restore ${folder}/copy`
    assert.deepInclude(yield* run(folder, "sqlite:new.db", script, "/data"), { stderr: "", code: 0, left: ["new.db"] })
  }),
)

it.live.each([
  ["head -c 8192 copy | CONTAINER restore -", "standard input is damaged"],
  ["CONTAINER schema --out -", "standard output"],
] as const)("%s fails, and leaves no file", ([script, message]) =>
  Effect.gen(function* () {
    const host = yield* folderWith(0o555, yield* migrated)
    const { code, stderr, left } = yield* run(host, "sqlite:new.db", script, "/data")
    assert.include(stderr, message)
    assert.deepStrictEqual([code, left], [1, []])
  }),
)
