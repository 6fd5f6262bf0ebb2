import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { Effect } from "effect"
import { Webhook } from "standardwebhooks"
import { codeBlocks } from "./code-blocks.ts"
import { freePort } from "./free-port.ts"
import { launchProgram, temporaryFolder, writeFiles } from "./process.ts"

export const LEDGER_SECRET = `whsec_${Buffer.alloc(32, 7).toString("base64")}`

const printed = (file: string): string => codeBlocks("js").find(({ code }) => code.startsWith(`// ${file}\n`))!.code

/** Runs the receiver of the guide to deposits as it is printed there, but on a free port. */
export const startGuideReceiver = Effect.gen(function* () {
  const cwd = yield* temporaryFolder
  const port = yield* Effect.promise(freePort)
  yield* writeFiles(cwd, {
    "ledger.js": printed("ledger.js").replace("port: 9000", `port: ${port}`),
    "signature.js": printed("signature.js"),
  })
  const env = { LEDGER_SIGNING_SECRET: LEDGER_SECRET }
  const { waitUntil, output } = yield* launchProgram([process.execPath, "ledger.js"], { cwd, env })
  yield* waitUntil("the receiver listens", () => output.stdout.includes("listening"))
  const url = `http://127.0.0.1:${port}`

  return {
    url,
    /** Signs and posts a delivery, and returns the status of the response. */
    post: (id: string, body: string) =>
      Effect.promise(async () => {
        const now = new Date()
        const headers = {
          connection: "close",
          "webhook-id": id,
          "webhook-timestamp": String(Math.floor(now.getTime() / 1000)),
          "webhook-signature": new Webhook(LEDGER_SECRET).sign(id, now, body),
        }
        return (await fetch(url, { method: "POST", headers, body })).status
      }),
    deposits: Effect.sync(() => {
      using db = new DatabaseSync(join(cwd, "ledger.db"), { readOnly: true, timeout: 60_000 })
      const rows = db.prepare("select id, amount from deposits").all()
      return rows.map(({ id, amount }) => ({ id: String(id), amount: String(amount) }))
    }),
  }
})

export type GuideReceiver = Effect.Success<typeof startGuideReceiver>
