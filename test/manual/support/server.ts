/* Runs `blockwatcher serve` in a project, and the commands that connect to it. */
import { Effect } from "effect"
import { waitFor } from "../../support/wait.ts"
import { firstMissingLine, type Project, type Variables } from "../guide.ts"
import { untilPrinted } from "./program-output.ts"

/** Starts a script that runs the server, and waits until the server is up. */
export const startServer = (project: Project, script: string, env: Variables = {}) =>
  Effect.tap(project.start(script, env), (server) => untilPrinted(server, "blockwatcher is up"))

/** Repeats `status` until it prints these lines, whatever its exit code. */
export const untilStatusShows = (project: Project, lines: string) =>
  waitFor(lines, project.run("npx blockwatcher status || true"), (output) => !firstMissingLine(output, lines))
