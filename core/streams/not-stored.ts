import { NotFound } from "../definitions/error.ts"

/** The error of a Stream whose monitor is not in the database. */
export const notStored = (monitor: string) =>
  new NotFound({
    resource: `monitor "${monitor}"`,
    advice: "a Stream does not store it, so list it in `resources.monitors`, or call `putMonitor` first",
  })
