// The suite `slow` runs these tests at their larger size.
import "./sequences.extended.test.ts"
