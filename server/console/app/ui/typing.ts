import { useEffect, useState } from "react"

/** A JSON value once typing has paused for `ms`, and whether that is the newest. */
export const usePaused = <A>(value: A, ms: number): readonly [value: A, isCurrent: boolean] => {
  const json = JSON.stringify(value)
  const [paused, setPaused] = useState(json)
  useEffect(() => {
    const timer = setTimeout(() => setPaused(json), ms)
    return () => clearTimeout(timer)
  }, [json, ms])
  return [JSON.parse(paused), paused === json]
}

/** A value once typing has paused for a moment, so that a search costs no query per key. */
export const useSettled = <A>(value: A): A => usePaused(value, 150)[0]
