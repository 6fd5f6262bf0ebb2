/* The program's only table. It has no constraint that would keep a write from being repeated. */
import { defineEntity, p } from "@mikro-orm/core"
import { Sqlite } from "../../world/processes.ts"
import { sleep } from "../../world/scheduler.ts"

/** A deposit is credited, and reversed if it leaves the chain. Its payout is debited, and then paid or refunded. */
export type Step = "credit" | "reversal" | "debit" | "paid" | "refund"

export interface Line {
  /** The deposit's amount, which identifies it on every fork. */
  readonly amount: number
  readonly step: Step
}

export const LineEntity = defineEntity({
  name: "Line",
  properties: { id: p.text().primary(), amount: p.integer(), step: p.text() },
})

export const TABLE = "create table if not exists line (id text primary key, amount integer, step text)"

/** What one deposit has in the table. */
export class Page {
  /** Its credits that are not reversed. */
  readonly credits: number
  /** The steps of its payout in order, as in "debit paid". */
  readonly payout: string

  constructor(lines: ReadonlyArray<Line>, amount: number) {
    const steps = lines.filter((line) => line.amount === amount).map(({ step }) => step)
    const count = (wanted: Step) => steps.filter((step) => step === wanted).length
    this.credits = count("credit") - count("reversal")
    this.payout = steps.filter((step) => step !== "credit" && step !== "reversal").join(" ")
  }
}

/** The table as the operator and the oracle reach it, through connections of their own. */
export class Books {
  readonly path: string

  constructor(path: string) {
    this.path = path
  }

  #use<A>(work: (connection: InstanceType<typeof Sqlite>) => A): A {
    const connection = new Sqlite(this.path, { timeout: 0 })
    try {
      return work(connection)
    } finally {
      connection.close()
    }
  }

  lines(): ReadonlyArray<Line> {
    return this.#use((connection) => connection.prepare<Line>("select amount, step from line order by rowid").all())
  }

  pageOf(amount: number): Page {
    return new Page(this.lines(), amount)
  }

  /** Adds lines by hand, as soon as the program has no transaction open. */
  async enter(lines: ReadonlyArray<Line>): Promise<void> {
    const inserts = lines.map(
      ({ amount, step }) => `insert into line values ('${crypto.randomUUID()}', ${amount}, '${step}')`,
    )
    for (; ; await sleep(1)) {
      try {
        return this.#use(
          (connection) => void connection.exec(["begin immediate", TABLE, ...inserts, "commit"].join(";")),
        )
      } catch (error) {
        if ((error as { readonly code?: string }).code !== "SQLITE_BUSY") throw error
      }
    }
  }
}
