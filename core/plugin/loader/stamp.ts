import { statSync } from "node:fs"

/** Text that changes when the file is written, replaced or removed. It follows symbolic links. */
export const stampOf = (path: string): string => {
  try {
    const { ino, size, mtimeMs, ctimeMs } = statSync(path)
    return `${ino} ${size} ${mtimeMs} ${ctimeMs}`
  } catch {
    return "unreadable"
  }
}
