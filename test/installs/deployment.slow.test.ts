import { spawn, spawnSync } from "node:child_process"
import { once } from "node:events"
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { assert, describe, expect, it, onTestFinished, type TestContext } from "vitest"
import { parse } from "yaml"
import { assertServesConsole } from "../support/console-files.ts"
import { findProgram, howToInstall } from "../support/programs.ts"
import { buildImage } from "./dockerfile.ts"

const root = join(import.meta.dirname, "../..")
const read = (path: string) => readFileSync(join(root, path), "utf8")

const emptyFolder = (): string => {
  const folder = mkdtempSync(join(tmpdir(), "blockwatcher-deployment-"))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  return folder
}

/** These are too large for `test:setup`, so their tests are skipped without them. */
const tool = ({ skip }: TestContext, name: string, apt: string): string => {
  const program = { commands: [name], apt }
  return findProgram(name, program) ?? skip(howToInstall(name, program))
}

describe("deployment", () => {
  it("docker-compose accepts the compose file, but not without a token", (test) => {
    const cwd = emptyFolder()
    cpSync(join(root, "deploy/compose.yaml"), join(cwd, "compose.yaml"))
    const config = (variables: string) => {
      writeFileSync(join(cwd, ".env"), variables)
      return spawnSync(tool(test, "docker-compose", "docker-compose"), ["config"], { cwd, encoding: "utf8" })
    }
    const { status, stdout, stderr } = config("BLOCKWATCHER_API_TOKEN=t\nPOSTGRES_PASSWORD=p\nRPC_URL=u\n")
    assert.strictEqual(status, 0, stderr)
    assert.include(parse(stdout).services.blockwatcher.environment, { PGPASSWORD: "p", RPC_URL: "u" })
    assert.include(config("POSTGRES_PASSWORD=p\n").stderr, "set it in deploy/.env")
  })

  it("systemd accepts the unit without a warning", (test) => {
    const unit = join(emptyFolder(), "blockwatcher.service")
    // systemd checks that the executable exists.
    writeFileSync(
      unit,
      read("deploy/blockwatcher.service").replace(/(?<=ExecStart=)\S+/, join(root, "bin/blockwatcher.js")),
    )
    const { status, stderr } = spawnSync(tool(test, "systemd-analyze", "systemd"), ["verify", unit], {
      encoding: "utf8",
    })
    assert.deepEqual([status, stderr], [0, ""])
  })

  it("the Dockerfile's commands build a server that passes its health check", { timeout: 900_000 }, async () => {
    const folder = emptyFolder()
    const { command, healthCheck, cwd, user, ...image } = await buildImage(root, folder)
    assert.match(user!, /^[1-9]/)
    assert.isFalse(existsSync(join(folder, "app/node_modules/vitest")))
    assert.isTrue(existsSync(join(folder, "app/node_modules/@nats-io/jetstream")))

    const env = { ...image.env, BLOCKWATCHER_HOST: "127.0.0.1", BLOCKWATCHER_PORT: "0", BLOCKWATCHER_API_TOKEN: "t" }
    const server = spawn(command[0]!, command.slice(1), { cwd, env })
    onTestFinished(() => void server.kill("SIGKILL"))
    let output = ""
    for (const stream of [server.stdout, server.stderr]) stream.on("data", (chunk) => (output += chunk))
    const listening = /:(\d+)\/graphql/
    await expect.poll(() => output, { timeout: 90_000 }).toMatch(listening)
    env.BLOCKWATCHER_PORT = listening.exec(output)![1]!
    const check = () => spawnSync(healthCheck[0]!, healthCheck.slice(1), { env }).status
    assert.strictEqual(check(), 0)
    await assertServesConsole(`http://127.0.0.1:${env.BLOCKWATCHER_PORT}/`)
    assert.isTrue(existsSync(join(folder, "data/blockwatcher.db")))

    server.kill("SIGTERM")
    assert.deepEqual(await once(server, "exit"), [0, null])
    assert.strictEqual(check(), 1)
  })
})
