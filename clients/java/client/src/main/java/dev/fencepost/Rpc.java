package dev.fencepost;

import dev.fencepost.v1.AcquireRequest;
import dev.fencepost.v1.AcquireResponse;
import dev.fencepost.v1.GetRequest;
import dev.fencepost.v1.GetResponse;
import dev.fencepost.v1.LeaseServiceGrpc;
import dev.fencepost.v1.ListRequest;
import dev.fencepost.v1.ListResponse;
import dev.fencepost.v1.Operation;
import dev.fencepost.v1.OperationResult;
import dev.fencepost.v1.ReleaseRequest;
import dev.fencepost.v1.ReleaseResponse;
import dev.fencepost.v1.RenewRequest;
import dev.fencepost.v1.RenewResponse;
import dev.fencepost.v1.ResponseHeader;
import dev.fencepost.v1.VerifyRequest;
import dev.fencepost.v1.VerifyResponse;
import dev.fencepost.v1.WithdrawRequest;
import dev.fencepost.v1.WithdrawResponse;
import io.grpc.MethodDescriptor;
import java.util.function.BiConsumer;
import java.util.function.Function;

/** A unary method. If it has {@code put} and {@code take}, it travels on the pipeline. */
record Rpc<Q, R>(
    MethodDescriptor<Q, R> method, Function<R, ResponseHeader> header, BiConsumer<Operation.Builder, Q> put,
    Function<OperationResult, R> take) {

  static final Rpc<AcquireRequest, AcquireResponse> ACQUIRE = new Rpc<>(LeaseServiceGrpc.getAcquireMethod(),
      AcquireResponse::getHeader, Operation.Builder::setAcquire, OperationResult::getAcquire);
  static final Rpc<ReleaseRequest, ReleaseResponse> RELEASE = new Rpc<>(LeaseServiceGrpc.getReleaseMethod(),
      ReleaseResponse::getHeader, Operation.Builder::setRelease, OperationResult::getRelease);
  static final Rpc<WithdrawRequest, WithdrawResponse> WITHDRAW = new Rpc<>(LeaseServiceGrpc.getWithdrawMethod(),
      WithdrawResponse::getHeader, Operation.Builder::setWithdraw, OperationResult::getWithdraw);
  /** A renewal is a batch already, and a unary call waits behind no other operation. */
  static final Rpc<RenewRequest, RenewResponse> RENEW =
      new Rpc<>(LeaseServiceGrpc.getRenewMethod(), RenewResponse::getHeader, null, null);
  static final Rpc<GetRequest, GetResponse> GET =
      new Rpc<>(LeaseServiceGrpc.getGetMethod(), GetResponse::getHeader, null, null);
  static final Rpc<VerifyRequest, VerifyResponse> VERIFY =
      new Rpc<>(LeaseServiceGrpc.getVerifyMethod(), VerifyResponse::getHeader, null, null);
  static final Rpc<ListRequest, ListResponse> LIST =
      new Rpc<>(LeaseServiceGrpc.getListMethod(), ListResponse::getHeader, null, null);

  /** The header is separate, because the results of a pipeline share one. It is null for GetStatus. */
  record Response<R>(R body, ResponseHeader header) {}
}
