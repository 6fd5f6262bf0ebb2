/* Runs the `blockwatcher serve` of a page, and the commands that connect to it. */
import { Effect } from "effect"
import { printed } from "../support/code-blocks.ts"
import { waitFor } from "../support/wait.ts"
import { firstMissingLine, type makeProject } from "./guide.ts"

type Project = Effect.Success<ReturnType<typeof makeProject>>

const PORT = /open http:\/\/127\.0\.0\.1:(\d+)/

/** Starts the server on a free port, and waits until it is up. */
export const servePage = Effect.fnUntraced(function* (page: string, project: Project) {
  const server = yield* project.start(`exec 2>&1\n${printed(page, "sh", "serve")}`, { BLOCKWATCHER_PORT: "0" })
  yield* server.waitUntil("the server is up", () => PORT.test(server.output.stdout))
  const env = { BLOCKWATCHER_PORT: PORT.exec(server.output.stdout)![1]! }

  /** Waits until the log contains a text. */
  const waitForText = (text: string) => server.waitUntil(text, () => server.output.stdout.includes(text))

  /** Waits until the log has the page's block of output that contains `text`. */
  const waitForLog = (text: string) =>
    server.waitUntil(text, () => firstMissingLine(server.output.stdout, printed(page, "text", text)) === undefined)

  /** Repeats a command until it prints these lines, whatever its exit code. */
  const waitForOutput = (command: string, lines: string) =>
    waitFor(lines, project.run(`${command.trim()} || true`, { env }), (output) => !firstMissingLine(output, lines))

  return { env, output: server.output, waitForText, waitForLog, waitForOutput }
})
