import { copyFileSync, readFileSync, rmSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { Effect } from "effect"
import { signedHeaders, signingKey } from "../../plugins/sinks/webhook/signature.ts"
import { codeBlocks } from "./code-blocks.ts"
import { freePort } from "./free-port.ts"
import { launchProgram, temporaryFolder, writeFiles } from "./process.ts"
import { examplePath } from "./user-files.ts"

export const LEDGER_SECRET = `whsec_${Buffer.alloc(32, 7).toString("base64")}`

const CLIENT = new URL("../../client/index.ts", import.meta.url).href

/** Makes a program that imports the client run outside the checkout. */
export const withCheckoutClient = (code: string): string => code.replace(/blockwatcher[/-]client/, CLIENT)

/** The program of the manual whose first line names this file, made to run outside the checkout. */
export const printed = (file: string): string =>
  withCheckoutClient(codeBlocks("js", "ts").find(({ code }) => code.startsWith(`// ${file}\n`))!.code)

const LEDGER = examplePath("webhook-ledger/ledger.js")

/** The receiver of the webhook ledger example, made to run outside the checkout. */
export const ledgerProgram = (): string => readFileSync(LEDGER, "utf8").replace("blockwatcher/client", CLIENT)

/** A request as the webhook sink would sign it now. */
export const signed = (id: string, body: string, context: string | null, sentAt = Date.now()) => {
  const content = { id, body, context, timestamp: Math.floor(sentAt / 1000) }
  return {
    method: "POST",
    body,
    headers: { connection: "close", "webhook-id": id, ...signedHeaders([signingKey(LEDGER_SECRET)!], content) },
  }
}

/** Runs a ledger on a free port. `table` has a row for each match that it holds. */
const startLedger = Effect.fnUntraced(function* (program: () => string, table: string) {
  const file = "ledger.js"
  const cwd = yield* temporaryFolder
  const port = yield* Effect.promise(freePort)
  yield* writeFiles(cwd, { [file]: program().replace("port: 9000", `port: ${port}`) })
  const env = { LEDGER_SIGNING_SECRET: LEDGER_SECRET }
  const { waitUntil, output } = yield* launchProgram([process.execPath, file], { cwd, env })
  yield* waitUntil("the receiver listens", () => output.stdout.includes("listening"))
  const url = `http://127.0.0.1:${port}`

  return {
    url,
    /** Signs and posts a delivery, and returns the status of the response. */
    post: (...delivery: Parameters<typeof signed>) =>
      Effect.promise(async () => (await fetch(url, signed(...delivery))).status),
    deposits: Effect.sync(() => {
      using db = new DatabaseSync(join(cwd, "ledger.db"), { readOnly: true, timeout: 60_000 })
      const rows = db.prepare("select id, amount from deposits").all()
      return rows.map(({ id, amount }) => ({ id: String(id), amount: String(amount) }))
    }),
    backUp: Effect.sync(() => {
      using db = new DatabaseSync(join(cwd, "ledger.db"), { readOnly: true, timeout: 60_000 })
      rmSync(join(cwd, "backup.db"), { force: true })
      db.prepare("vacuum into ?").run(join(cwd, "backup.db"))
    }),
    /** Sets the database back to its backup. No request may be in flight. */
    restore: Effect.sync(() => copyFileSync(join(cwd, "backup.db"), join(cwd, "ledger.db"))),
    /** How many matches it holds, and its balances by `ADDRESS TOKEN`. The token of the chain's coin is `null`. */
    totals: Effect.sync(() => {
      using db = new DatabaseSync(join(cwd, "ledger.db"), { readOnly: true, timeout: 60_000 })
      const matches = Number(db.prepare(`select count(*) as count from ${table}`).get()!["count"])
      const balances = new Map<string, bigint>()
      for (const { address, token, amount } of db.prepare("select address, token, amount from deposits").all()) {
        const key = `${address} ${token}`
        balances.set(key, (balances.get(key) ?? 0n) + BigInt(String(amount)))
      }
      return { matches, balances }
    }),
  }
})

/** Runs the receiver of the webhook ledger example. Its rows have the ids of payments. */
export const startGuideReceiver = startLedger(ledgerProgram, "deposits")

const RELEASED = new URL("../released/ledger-0.9.0.js", import.meta.url)

/** Runs the ledger of the manual of 0.9.0 with today's client. Its rows have the ids of matches. */
export const startReleasedReceiver = startLedger(
  () => readFileSync(RELEASED, "utf8").replace("blockwatcher/client", CLIENT),
  "reports",
)

export type GuideReceiver = Effect.Success<typeof startGuideReceiver>
