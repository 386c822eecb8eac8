<?php
// PHP's session handler, with locking.
ini_set("session.save_handler", "redis");
ini_set("session.save_path", "tcp://127.0.0.1:6381");
ini_set("redis.session.locking_enabled", "1");
set_error_handler(function ($level, $message) { throw new ErrorException($message); });
session_start();
$_SESSION["user"] = "ada";
session_write_close();
$_SESSION = [];
session_start();
session_regenerate_id(true);
$user = $_SESSION["user"];
session_destroy();
exit($user === "ada" ? 0 : 1);
