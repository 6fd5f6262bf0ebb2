import { createRequire } from "node:module"
import { join } from "node:path"
import { Pool } from "pg"
import { checkTotal, columnsOf, type Credit, CREDIT_ALL, creditsOf, type JobTask, untilHandled } from "../batch-jobs.ts"
import { contend } from "../contender.ts"
import { startClockWithServer } from "../postgres-cpu.ts"

/** Stores a backlog of one-row jobs in pg-boss, or handles it with two workers. */
export interface PgBossTask extends JobTask {
  /** The folder of the package, which is no dependency, and so has no types here. */
  readonly folder: string
  readonly work: "fill" | "rows"
}

const QUEUE = "credits"
const WORKERS = 2

const fill = async (boss: any, { events }: PgBossTask) => {
  await boss.createQueue(QUEUE)
  for (const credits of creditsOf(events)) {
    await boss.insert(
      QUEUE,
      credits.map((data) => ({ data })),
    )
  }
  return {}
}

/** The rows commit before their jobs complete, so unlike an action, a worker would repeat them after a crash. */
const handle = async (boss: any, { url, serverPid, events, batch }: PgBossTask) => {
  const pool = new Pool({ connectionString: url })
  const read = startClockWithServer(serverPid)
  let seen = 0
  const options = { batchSize: batch, localConcurrency: WORKERS, burstWhenBatchFull: true, pollingIntervalSeconds: 0.5 }
  await boss.work(QUEUE, options, async (jobs: ReadonlyArray<{ readonly data: Credit }>) => {
    await pool.query(CREDIT_ALL, columnsOf(jobs.map(({ data }) => data)))
    seen += jobs.length
  })
  await untilHandled(pool, () => seen >= events, "select from pgboss.job where state = 'active'")
  const measured = read(events)
  await checkTotal(pool, "select count(*) as total from credits", events)
  await pool.end()
  return measured
}

await contend(async (task: PgBossTask) => {
  const { PgBoss } = createRequire(join(task.folder, "package.json"))(task.folder)
  const boss = await new PgBoss(task.url).start()
  const result = await (task.work === "fill" ? fill(boss, task) : handle(boss, task))
  await boss.stop()
  return result
})
