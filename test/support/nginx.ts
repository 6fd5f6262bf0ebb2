import { Effect } from "effect"
import { freePort } from "./free-port.ts"
import { launchProgram, temporaryFolder, writeFiles } from "./process.ts"
import { isRoot, programPath } from "./programs.ts"
import { waitFor } from "./wait.ts"

/** Starts nginx with these `location` blocks, and returns its origin. It writes only to a temporary folder. */
export const startNginx = Effect.fnUntraced(function* (locations: string) {
  const cwd = yield* temporaryFolder
  const address = `127.0.0.1:${yield* Effect.promise(freePort)}`
  const folders = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path ${name};`)
  // As root, nginx looks up the group of its default user, which Debian does not have.
  const user = isRoot ? "user root;" : ""
  yield* writeFiles(cwd, {
    "nginx.conf": `${user} daemon off; master_process off; pid nginx.pid; events {}
      http { access_log off; ${folders.join(" ")} server { listen ${address}; ${locations} } }`,
  })
  const nginx = yield* launchProgram([programPath("nginx"), "-p", cwd, "-c", "nginx.conf", "-e", "stderr"], {
    cwd,
    env: {},
  })
  const answers = Effect.promise(() =>
    fetch(`http://${address}/`, { method: "HEAD" }).then(
      () => true,
      () => false,
    ),
  )
  yield* waitFor("nginx answers", answers, (isUp) => {
    if (nginx.hasEnded()) throw new Error(`nginx has ended:\n${nginx.output.stderr}`)
    return isUp
  })
  return `http://${address}`
})
