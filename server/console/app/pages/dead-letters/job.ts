import { refresh } from "../../api/queries.ts"
import { Store } from "../../api/store.ts"

/** What a job has done so far. */
export interface Progress {
  readonly succeeded: number
  readonly failed: number
  /** Why some failed or were skipped. */
  readonly reasons: ReadonlyArray<string>
}

/** What one request has done. `dropped` ones turned out to need nothing, and leave the total. */
export type Step = Partial<Progress & { readonly dropped: number }>

export interface Plan {
  /** The job's name, such as `Replay`. */
  readonly name: string
  /** What a success is, such as `delivered`. */
  readonly success: string
  /** Whether items can fail. Only then does the result count failures. */
  readonly canFail?: boolean
  readonly total: number
  /** Yields what each request has added. The job can be stopped between two. */
  readonly steps: AsyncIterable<Step>
}

export interface Job extends Omit<Plan, "steps">, Progress {
  readonly id: number
  readonly state: "running" | "stopping" | "stopped" | "interrupted" | "finished"
}

/** The newest job of this tab. It goes on while other pages are shown. */
export const currentJob = new Store<Job | null>(null)

export const isActive = (job: Job | null): boolean => job?.state === "running" || job?.state === "stopping"

const update = (change: (job: Job) => Partial<Job>): void => {
  const job = currentJob.get()!
  currentJob.set({ ...job, ...change(job) })
}

const add = ({ succeeded = 0, failed = 0, dropped = 0, reasons = [] }: Step): void =>
  update((job) => ({
    succeeded: job.succeeded + succeeded,
    failed: job.failed + failed,
    total: Math.max(job.total - dropped, job.succeeded + succeeded + job.failed + failed),
    reasons: [...new Set([...job.reasons, ...reasons])],
  }))

const run = async (steps: Plan["steps"]): Promise<Job["state"]> => {
  try {
    for await (const step of steps) {
      add(step)
      if (currentJob.get()!.state === "stopping") return "stopped"
    }
    return "finished"
  } catch (error) {
    add({ reasons: [(error as Error).message] })
    return "interrupted"
  }
}

const askBeforeLeaving = (event: Event) => event.preventDefault()

let jobs = 0

export const startJob = async ({ steps, ...plan }: Plan): Promise<void> => {
  if (isActive(currentJob.get())) return
  currentJob.set({ ...plan, id: ++jobs, state: "running", succeeded: 0, failed: 0, reasons: [] })
  addEventListener("beforeunload", askBeforeLeaving)
  const state = await run(steps)
  removeEventListener("beforeunload", askBeforeLeaving)
  await refresh()
  update(() => ({ state }))
}

export const stopJob = (): void => update(() => ({ state: "stopping" }))
