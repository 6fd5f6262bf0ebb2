import { Migration } from "@mikro-orm/migrations"
import { Result } from "effect"

export const statements = ["alter table pipelines add column keeps_reading integer not null default 0"]

const CANDIDATES = `select network, definition from monitors where definition like '%"payment"%'`

/** Whether a stored monitor is enabled and includes `payment`. A damaged one is not, and the server reports it. */
const reportsPayments = (definition: string): boolean =>
  Result.try(() => {
    const { enabled, selector } = JSON.parse(definition)
    return enabled !== false && selector.include.includes("payment") === true
  }).pipe(Result.getOrElse(() => false))

/** Marks the networks on which 0.13.0 or an earlier release has reported payments, so that they keep their way of reading. */
export class KeptReading extends Migration {
  override async up(): Promise<void> {
    for (const statement of statements) await this.execute(statement)
    const monitors = (await this.execute(CANDIDATES)).filter(({ definition }) => reportsPayments(definition))
    for (const network of new Set(monitors.map(({ network }) => network)))
      await this.execute("update pipelines set keeps_reading = 1 where network = ?", [network])
  }
}
