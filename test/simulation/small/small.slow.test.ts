// The suite `slow` runs these tests at their larger size.
import "./small.extended.test.ts"
