;; The inner loop of wasm-coding.ts. A product in GF(2^8) is linear, so it is the sum of the products
;; of the low and the high four bits: two lookups in tables of 16 bytes, for 16 bytes at once.
(module
  (import "kernel" "memory" (memory 1))

  ;; Adds the product of a source to the output, which lies at address 0. The 32 bytes at $table
  ;; are those of the coefficient. $length is a multiple of 32, and not zero.
  (func (export "add") (param $source i32) (param $table i32) (param $length i32)
    (local $low v128) (local $high v128) (local $mask v128) (local $a v128) (local $b v128)
    (local $at i32)
    (local.set $low (v128.load (local.get $table)))
    (local.set $high (v128.load offset=16 (local.get $table)))
    (local.set $mask (i8x16.splat (i32.const 15)))
    (loop $next
      (local.set $a (v128.load (local.get $source)))
      (local.set $b (v128.load offset=16 (local.get $source)))
      (v128.store (local.get $at)
        (v128.xor (v128.load (local.get $at))
          (v128.xor
            (i8x16.swizzle (local.get $low) (v128.and (local.get $a) (local.get $mask)))
            (i8x16.swizzle (local.get $high)
              (v128.and (i16x8.shr_u (local.get $a) (i32.const 4)) (local.get $mask))))))
      (v128.store offset=16 (local.get $at)
        (v128.xor (v128.load offset=16 (local.get $at))
          (v128.xor
            (i8x16.swizzle (local.get $low) (v128.and (local.get $b) (local.get $mask)))
            (i8x16.swizzle (local.get $high)
              (v128.and (i16x8.shr_u (local.get $b) (i32.const 4)) (local.get $mask))))))
      (local.set $source (i32.add (local.get $source) (i32.const 32)))
      (local.set $at (i32.add (local.get $at) (i32.const 32)))
      (br_if $next (i32.lt_u (local.get $at) (local.get $length))))))
