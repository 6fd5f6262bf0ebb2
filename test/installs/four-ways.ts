/* Follows the README's first program, its section "Four ways to use it", and the API's example of graphql-ws, as they are printed. */
import { assert, vi } from "vitest"
import { printed } from "../support/code-blocks.ts"
import { graphql } from "../support/graphql.ts"
import { projectFiles } from "../support/user-files.ts"
import type { Project } from "./project.ts"

const SET_UP = printed("README.md", "sh", "npm init").trim().split("\n")

/** Runs the README's commands that install packages, with a tarball or a git URL in place of its path. */
export const installAsPrinted = (project: Project, source: string) => {
  const script = SET_UP.filter((line) => line.startsWith("npm ")).join("\n")
  return project.run(["sh", "-ec", `rm package.json\n${script.replace(/\/path\/to\/\S+/, source)}`], {
    npm_config_audit: "false",
  })
}

const PATIENCE = { timeout: 100_000, interval: 250 }

/** Starts the demo in a project that has the packages, and tries each way on it. Only the ports are changed. */
export const tryFourWays = async (project: Project, env: NodeJS.ProcessEnv = {}): Promise<void> => {
  // npx would not pass on the signal that stops the demo.
  const script = SET_UP.filter((line) => !line.startsWith("npm "))
    .join("\n")
    .replace("npx ", "exec node_modules/.bin/")
  const demo = project.start(["bash", "-ec", script], env)
  const url = await demo.until(/http:\S+\/graphql/)
  const nodeUrl = await demo.until(/(?<=devnet +)http:\S+(?=\n)/)

  const save = (page: string, file: string) => {
    const { code } = projectFiles(page).find((one) => one.file === file)!
    project.write(file, code.replace("127.0.0.1:4000", new URL(url).host))
  }
  const start = (page: string, file: string) => {
    save(page, file)
    return project.start(["node", file], { ...env, RPC_URL: nodeUrl })
  }
  const assertPrints = async (page: string, file: string, output: RegExp) => {
    const program = start(page, file)
    await program.until(output)
    await program.stop()
  }
  const send = async (query: string) => {
    const { data, errors } = await graphql(url, query)
    assert.deepStrictEqual(errors, [])
    return data
  }

  // It starts first, so that it can see the same reorg as the subscriber.
  const stream = start("README.md", "stream.ts")

  assert.include(await (await fetch(url, { headers: { accept: "text/html" } })).text(), "GraphiQL")
  await vi.waitFor(async () => {
    const { matches } = await send("{ matches(last: 3) { nodes { message { text } } } }")
    assert.match(matches.nodes[2]?.message.text ?? "", /DEVD/)
  }, PATIENCE)
  assert.deepStrictEqual(await send(printed("README.md", "graphql", "pauses")), { putMonitor: { id: "pauses" } })

  await assertPrints("README.md", "live.ts", /"text":"[^"]*DEVD/)
  await assertPrints("docs/reference/api.md", "feed.ts", /MatchEmitted[^]*large-transfers[^]*MatchRetracted/)
  await stream.until(/^match (\w+ \d+n)$[^]*^retracted \1$/m)
  await stream.stop()

  save("README.md", "my-plugins/clock.ts")
  await vi.waitFor(async () => {
    assert.deepInclude((await send("{ plugins { name error } }")).plugins, { name: "clock", error: null })
  }, PATIENCE)
  await send(printed("README.md", "graphql", "putNetwork"))
  await demo.until(/ticks.*second\D+\d+[05]\b/)
  assert.strictEqual(await demo.stop(), 0)
}
